package main

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// shapes has a function with each kind of signature that a mutant may change.
const shapes = `package shapes

import "fmt"

type pair[A any] struct{ one, other A }

func (p *pair[A]) swap() { p.one, p.other = p.other, p.one }
func (pair[A]) unnamed(_, _ int, _ string) (n int) { return 1 }

func first[A, B any](a A, _ ...B) A { return a }

func sum(all ...int) (s int) {
	for _, n := range all {
		s += n
	}
	return s
}

func count(n int) int {
	if n == 0 {
		return 0
	}
	return 1 + count(n-1)
}

func safe() (err error) {
	defer caught(&err)
	panic("oh")
}

func caught(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("caught: %v", r)
	}
}

type size struct{ length int }

func All() string {
	p := pair[int]{1, 2}
	p.swap()
	return fmt.Sprint(p, p.unnamed(1, 2, ""), first[int, string](3), sum(1, 2, 3), count(3), safe(), size{})
}
`

// inModule writes a module whose program prints the result of All.
func inModule(t *testing.T) *library {
	return writeLibrary(t, map[string]string{
		"chaos/main.go":    "package main\n\nimport \"m/shapes\"\n\nfunc main() { print(shapes.All()) }\n",
		"shapes/shapes.go": shapes,
	})
}

func edit(old, changed string) Mutant {
	return Mutant{Name: old, Edits: []Edit{{"shapes/shapes.go", old, changed}}}
}

func TestEachProcessOfTheSharedProgramRunsOneMutant(t *testing.T) {
	cases := []struct {
		Mutant
		want string
	}{
		{Mutant{}, "{2 1} 1 3 6 3 caught: oh {0}"},
		{mutant("swap", Edit{"pair.swap", "p.one, p.other = p.other, p.one", "p.one = hit(p.other)"}), "{2 2} 1 3 6 3 caught: oh {0}"},
		{edit("(n int) { return 1 }", "(n int) { n = hit(7); return }"), "{2 1} 7 3 6 3 caught: oh {0}"},
		{mutant("first", Edit{"first", "return a", "reached(); var b A; return b"}), "{2 1} 1 0 6 3 caught: oh {0}"},
		{edit("s += n", "s = max(s, hit(n))"), "{2 1} 1 3 3 3 caught: oh {0}"},
		{edit("1 + count(n-1)", "hit(2) + count(n-1)"), "{2 1} 1 3 6 6 caught: oh {0}"}, // recursion calls the mutated function
		{edit("	panic(\"oh\")\n}\n", "	reached()\n	return eof()\n}\n\nfunc eof() error { return io.EOF }\n"), "{2 1} 1 3 6 3 EOF {0}"},
	}
	cases[6].Edits = append(cases[6].Edits, Edit{"shapes/shapes.go", `import "fmt"`, "import (\n	\"fmt\"\n	\"io\"\n)"})
	var mutants []Mutant
	for _, c := range cases[1:] {
		mutants = append(mutants, c.Mutant)
	}
	programs, err := programs(t.Context(), inModule(t), t.TempDir(), mutants, nil)
	require.NoError(t, err)
	path, err := programs[0].chaos()
	require.NoError(t, err)
	for i, c := range cases {
		require.Same(t, programs[0].build, programs[i].build, c.Name)
		cmd := exec.Command(path)
		cmd.Env = append(os.Environ(), programs[i].environment()...)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, c.want, string(out), c.Name)
		require.Equal(t, i > 0, programs[i].wasReached(), c.Name)
	}
}

func TestMutantsThatChangeMoreThanFunctionsAreBuiltAlone(t *testing.T) {
	lib := inModule(t)
	for _, m := range []Mutant{
		edit("length int", "length int64"),
		edit("func count(n int)", "func count(n, _ int)"),
		edit(`"caught: %v"`, `"not caught: %v"`), // recover works only when called directly by a deferred function
		edit("func All()", "func Every()"),
		{Edits: []Edit{{"./go.mod", "1.23", "1.24"}}},
	} {
		_, shared, err := share(lib, []Mutant{m})
		require.NoError(t, err)
		require.Equal(t, []bool{false}, shared, m.Name)
	}
	twice := edit("type size", "type other int\n\ntype size")
	_, shared, err := share(lib, []Mutant{twice, twice})
	require.NoError(t, err)
	require.Equal(t, []bool{true, false}, shared, "both declare the same")
}
