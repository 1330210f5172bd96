package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// twoPackages writes a library whose two packages have the same directory name, which is not
// their package name, and one test each.
func twoPackages(t *testing.T) *library {
	test := func(pkg, call string) string {
		return "package " + pkg + "\n\nimport \"testing\"\n\nfunc TestOne(t *testing.T) { if " + call + " != 1 { t.Fail() } }\n"
	}
	return writeLibrary(t, map[string]string{
		"root.go":        "package root\n\nimport \"m/a/v2\"\n\nfunc One() int { return a.Box[int]{V: 1}.Get() }\n",
		"root_test.go":   test("root", "One()"),
		"a/v2/a.go":      "package a\n\ntype Box[T any] struct{ V T }\n\nfunc (b Box[T]) Get() T { return b.V }\n",
		"a/v2/a_test.go": test("a", "(Box[int]{1}).Get()"),
		"b/v2/b.go":      "package b\n\nimport \"strconv\"\n\nfunc Digits() int { return len(strconv.Itoa(7)) }\n",
		"b/v2/b_test.go": test("b", "Digits()"),
	})
}

func TestVerifyListsEveryBrokenMutant(t *testing.T) {
	addZero := Edit{"a/v2/a.go", "type Box", "const Zero = 0\n\ntype Box"}
	valid := []Mutant{
		mutant("drops-import", Edit{"Digits", "len(strconv.Itoa(7))", "hit(2)"}),
		mutant("adds-import", Edit{"a/v2/a.go", "package a", "package a\nimport \"sort\""}, Edit{"Box.Get", "return", "sort.Ints(nil); return"}),
		mutant("two-packages", addZero, Edit{"One", "1", "hit(a.Zero)"}),
	}
	lib := twoPackages(t)
	require.NoError(t, verify(t.Context(), lib, valid))

	err := verify(t.Context(), lib, append(valid,
		mutant("stale", Edit{"One", "2", "3"}, Edit{"Two", "2", "3"}),
		mutant("syntax", Edit{"One", "1", "(1"}),
		mutant("types", Edit{"Box.Get", "b.V", "unknown"}),
		mutant("alone", Edit{"Box", "V T", "W T"}),
		mutant("both", addZero, Edit{"One", "1", "a.Other"}),
		Mutant{Name: "test", Trials: byTestIn("a/v2", "TestTwo")},
		Mutant{Name: "package", Trials: byTestIn("c", "TestOne")},
	))
	for _, want := range []string{
		"7 of 10 mutants cannot run",
		"mutant stale is stale: edit 1 (One)",
		"mutant stale is stale: edit 2 (Two)",
		"mutant syntax does not compile",
		"mutant types does not compile",
		"undefined: unknown",
		"mutant alone does not compile",
		"mutant both does not compile",
		`mutant test is stale: package "a/v2" has no test TestTwo`,
		"mutant package is stale: package of TestOne",
	} {
		require.ErrorContains(t, err, want)
	}
}

func TestATrialRunsATestOfAnyPackage(t *testing.T) {
	m := mutant("zero", Edit{"Box.Get", "b.V", "hit(*new(T))"})
	all, err := programs(t.Context(), twoPackages(t), t.TempDir(), []Mutant{m}, nil)
	require.NoError(t, err)
	fails := func(p *program, dir string) bool {
		r := result{trial: byTestIn(dir, "TestOne")[0]}
		require.NoError(t, p.attempt(t.Context(), &r, 1, func(string) bool { return true }))
		return r.found != nil
	}
	for _, dir := range []string{"a/v2", "b/v2", "."} {
		require.False(t, fails(all[0], dir), dir)
	}
	require.False(t, fails(all[1], "b/v2"))
	require.False(t, all[1].wasReached())
	require.True(t, fails(all[1], "a/v2"))
	require.True(t, fails(all[1], "."))
	require.True(t, all[1].wasReached())
}
