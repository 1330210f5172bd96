package strictyaml

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hbollon/go-edlib"
)

// synonyms maps each name in scenario and plan files to the words that users may write instead.
var synonyms = map[string]string{
	"at": "start begin after when time", "for": "duration length lasts", "every": "interval period repeat",
	"by": "delay latency offset amount", "rate": "speed factor", "reply": "error message", "fault": "type kind name action",
	"nodes": "servers target targets", "clients": "workers", "ttl": "expiry lease", "description": "about",
	"duration": "length time", "length": "duration", "faults": "steps", "steps": "faults", "min": "from", "max": "to",
	"slow": "latency delay lag", "kill": "crash stop down", "pause": "freeze hang suspend",
	"partition":  "split netsplit isolate blackhole",
	"clock-jump": "skew clockskew clockstep", "clock-rate": "skew clockskew drift clockdrift", "clock-strobe": "skew clockskew",
	"safe": "pass ok success", "violation": "fail failure unsafe",
	"all": "every everyone", "one": "any random", "majority": "quorum most", "holder": "owner leader",
}

var separators = strings.NewReplacer("-", "", "_", "", " ", "")

// fold removes the differences between spellings of a name: case and word separators.
func fold(word string) string { return separators.Replace(strings.ToLower(strings.TrimSpace(word))) }

// Canonical returns the entry of names that equals word, ignoring case and word separators. It
// returns word if there is no such entry.
func Canonical(word string, names []string) string {
	if i := slices.IndexFunc(names, func(name string) bool { return fold(name) == fold(word) }); i >= 0 {
		return names[i]
	}
	return word
}

// OneOf returns an error for the value at path unless word is one of names.
func OneOf(path, word string, names []string) error {
	if slices.Contains(names, word) {
		return nil
	}
	return At(path, fmt.Errorf("got %.40q; %s", word, hint(word, names)))
}

// hint suggests the names that are nearest to an unknown word, or lists all names.
func hint(word string, names []string) string {
	if near := Nearest(word, names); len(near) > 0 {
		return "did you mean " + strings.Join(near, " or ") + "?"
	}
	return "want one of " + strings.Join(names, ", ")
}

// Nearest returns the names that an unknown word probably means: its synonyms, or else the names
// that start or end with it, or else the names with the smallest edit distance, if that is small.
func Nearest(word string, names []string) []string {
	word = fold(fmt.Sprintf("%.40s", word))
	var same, longer, similar []string
	limit := max(utf8.RuneCountInString(word)/3, 1)
	for _, name := range names {
		switch distance := edlib.OSADamerauLevenshteinDistance(word, fold(name)); {
		case slices.Contains(strings.Fields(synonyms[name]), word):
			same = append(same, name)
		case len(word) > 2 && (strings.HasPrefix(fold(name), word) || strings.HasSuffix(fold(name), word)):
			longer = append(longer, name)
		case distance < limit:
			similar, limit = []string{name}, distance
		case distance == limit:
			similar = append(similar, name)
		}
	}
	switch {
	case same != nil:
		return same
	case longer != nil:
		return longer
	}
	return similar
}
