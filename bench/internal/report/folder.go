package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ErrNotOurs means that a report would replace or remove a file that is not from a report.
var ErrNotOurs = errors.New("is not part of a benchmark report; move it, or choose another folder")

// CheckFolder returns [ErrNotOurs] if a report in the folder would replace or remove any file other than
// those of an earlier report. The folder may have further files, and need not exist.
func CheckFolder(folder string) error {
	page, err := readOwn(Path(folder), isPage)
	if err != nil {
		return err
	}

	for _, name := range Names {
		if err := checkRun(filepath.Join(folder, folderName), name, page); err != nil {
			return err
		}
	}
	return nil
}

// checkRun checks the data and the charts of the named run.
func checkRun(dir, name string, page []byte) error {
	data, err := readOwn(filepath.Join(dir, name+".json"), isRun)
	if err != nil {
		return err
	}

	files, err := chartFiles(dir, name)
	if err != nil {
		return err
	}
	for _, file := range files {
		// Only the page identifies a chart that this version no longer draws.
		isLinked := bytes.Contains(page, []byte("("+folderName+"/"+file+")"))
		isDrawn := len(data) > 0 && slices.ContainsFunc(charts, func(c chart) bool { return c.file(name) == file })

		if _, err := readOwn(filepath.Join(dir, file), func([]byte) bool { return isLinked || isDrawn }); err != nil {
			return err
		}
	}
	return nil
}

// readOwn returns the content of a report's file, or ErrNotOurs if isOurs rejects that content. It accepts
// a missing file, and an empty file, which an interrupted write can leave.
func readOwn(path string, isOurs func(content []byte) bool) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s %w", path, ErrNotOurs)
	}

	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	content = bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")) // git converts line endings on Windows
	if len(content) > 0 && !isOurs(content) {
		return nil, fmt.Errorf("%s %w", path, ErrNotOurs)
	}
	return content, nil
}

func isPage(content []byte) bool { return bytes.HasPrefix(content, []byte(pageStart)) }

func isRun(content []byte) bool {
	var r Run
	return json.Unmarshal(content, &r) == nil && r.Nodes != "" && len(r.Versions) > 0
}

// chartFiles returns the names of the files in dir that are named like charts of the run.
func chartFiles(dir, name string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	var files []string
	for _, entry := range entries {
		if file := entry.Name(); strings.HasPrefix(file, name+"-") && strings.HasSuffix(file, ".png") {
			files = append(files, file)
		}
	}
	return files, nil
}
