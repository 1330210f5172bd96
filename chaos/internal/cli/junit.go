package cli

import (
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A testCase is the result of one scenario, or of a whole run in the other modes.
type testCase struct {
	name    string
	status  int
	reason  string
	output  string
	took    time.Duration
	skipped string // why the scenario did not run; if set, only name is valid
}

func (c *testCase) String() string {
	return fmt.Sprintf("%s %s: %s", check.ExitWord(c.status), c.name, humanize.Clean(c.reason))
}

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Seconds string        `xml:"time,attr"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// writeJUnit writes the cases as JUnit XML, unless path is empty. FAIL is a failure, and
// INCONCLUSIVE is an error.
func writeJUnit(path string, cases []testCase) error {
	if path == "" {
		return nil
	}
	suite := junitSuite{Name: "chaos", Tests: len(cases)}
	for i := range cases {
		c := &cases[i]
		j := junitCase{Name: c.name, Class: suite.Name, Seconds: fmt.Sprintf("%.3f", c.took.Seconds())}
		message := &junitMessage{check.ExitWord(c.status) + ": " + c.reason, c.output}
		switch {
		case c.skipped != "":
			j.Skipped = &junitMessage{Message: c.skipped}
			suite.Skipped++
		case c.status == exitPass:
			j.Output = c.output
		case c.status == exitFail:
			j.Failure = message
			suite.Failures++
		default:
			j.Error = message
			suite.Errors++
		}
		suite.Cases = append(suite.Cases, j)
	}
	data, err := xml.MarshalIndent(suite, "  ", "  ")
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o777)
	}
	if err == nil {
		err = os.WriteFile(path, fmt.Appendf(nil, "%s<testsuites>\n%s\n</testsuites>\n", xml.Header, data), 0o666)
	}
	if err != nil {
		return fmt.Errorf("-junit: %w", err)
	}
	return nil
}
