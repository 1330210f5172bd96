package program

import (
	"context"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// library is the path of this project's root module.
const library = "github.com/quorumlock/redlock"

// unknown is the version of a library whose source cannot be identified.
const unknown = "unknown"

// LibraryVersion identifies the source of package redlock in this program, even if the main module is a
// user's. It returns a module version, a text such as "commit 921bc1d44388 with changes", or "unknown".
// Under go run and go test, which record no commit, it runs git.
func LibraryVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return unknown
	}
	if version := recordedVersion(info); version != "" {
		return version
	}

	// A clone may have changed since an installed binary was built from it.
	if !isTemporary() {
		return unknown
	}
	_, file, _, _ := runtime.Caller(0)
	if !filepath.IsAbs(file) { // with -trimpath, the clone can be found only from the working directory
		return cloneVersion(".")
	}
	return cloneVersion(filepath.Dir(file))
}

// Commit returns the commit of this project that the build recorded, or "".
func Commit() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return ownSetting(info, "vcs.revision")
	}
	return ""
}

// recordedVersion returns the library's version or commit, or "" if the build recorded neither.
func recordedVersion(info *debug.BuildInfo) string {
	for _, module := range info.Deps {
		isDownloaded := module.Replace == nil && module.Version != "(devel)"
		if module.Path == library && isDownloaded {
			return module.Version
		}
	}
	if commit := ownSetting(info, "vcs.revision"); commit != "" {
		return describeCommit(commit, ownSetting(info, "vcs.modified") == "true")
	}
	return ""
}

// ownSetting returns a build setting, or "" if the setting describes the main module of a user.
func ownSetting(info *debug.BuildInfo, key string) string {
	if !strings.HasPrefix(info.Main.Path+"/", library+"/") {
		return ""
	}
	for _, setting := range info.Settings {
		if setting.Key == key {
			return setting.Value
		}
	}
	return ""
}

// cloneVersion describes the commit that is checked out in dir, if dir is in a clone of this project.
func cloneVersion(dir string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	git := func(args ...string) (string, error) {
		cmd := exec.CommandContext(ctx, "git", args...)
		cmd.Dir = dir
		out, err := cmd.Output()
		return string(out), err
	}

	goMod, _ := git("show", "HEAD:go.mod")
	if !strings.HasPrefix(goMod, "module "+library+"\n") {
		return unknown
	}
	commit, err := git("rev-parse", "HEAD")
	if err != nil {
		return unknown
	}
	changes, err := git("--no-optional-locks", "status", "--porcelain", "--untracked-files=no")
	if err != nil {
		return unknown
	}
	return describeCommit(commit, changes != "")
}

func describeCommit(commit string, hasChanges bool) string {
	text := "commit " + commit[:min(len(commit), 12)]
	if hasChanges {
		text += " with changes"
	}
	return text
}
