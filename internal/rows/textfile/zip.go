package textfile

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxDirectory limits the bytes that are read to list an archive, because the whole list is kept in memory.
	maxDirectory = 256 << 10
	// maxNamed is how many files of an archive an error names.
	maxNamed = 5
	// zipEncrypted is the flag of a file that needs a password.
	zipEncrypted = 1
)

var (
	errLongDirectory = errors.New("the directory is too long")
	// notData matches the files that accompany data: hidden files, the resource forks of macOS, a readme and a license.
	notData = regexp.MustCompile(`(?i)(^|/)(__MACOSX/|\.[^./]|(readme|licen[cs]e)(\.txt|\.md)?$)`)
)

// `archive` gives the ZIP reader access to a file. It keeps the file's position and error current, as reading in order does.
type archive struct {
	file *sequence
	// `room` is the number of bytes that may still be read, or negative if there is no limit.
	room int
}

func (a *archive) ReadAt(b []byte, offset int64) (int, error) {
	switch {
	case offset < 0:
		return 0, zip.ErrFormat
	case a.room >= 0 && len(b) > a.room:
		return 0, errLongDirectory
	case a.room >= 0:
		a.room -= len(b)
	}
	a.file.next = offset
	n, err := a.file.Read(b)
	if err == nil && n < len(b) {
		err = io.EOF
	}
	return n, err
}

// unzip opens the only data file of a ZIP archive.
func (s *stream) unzip() error {
	s.raw.Reset(&s.file) // the buffered start of the archive is not text that waits to be consumed
	a := &archive{file: &s.file, room: maxDirectory}
	r, err := zip.NewReader(a, s.file.Size)
	switch {
	case errors.Is(err, errLongDirectory):
		return s.Damaged(errors.New("it is a ZIP archive with a great many files, but only one can be read; unpack it"))
	case err != nil && !errors.Is(err, zip.ErrInsecurePath): // names are never used as paths
		return s.classify(err)
	}
	f, err := dataFile(r.File)
	if err != nil {
		return s.Damaged(err)
	}
	a.room = -1
	if s.unpacker, err = f.Open(); errors.Is(err, zip.ErrAlgorithm) {
		return s.Damaged(fmt.Errorf("it is a ZIP archive with the compression method %d, but only Deflate can be read; unpack it", f.Method))
	} else if err != nil {
		return s.classify(err)
	}
	return nil
}

// dataFile returns the only file of an archive that has data, or an error that says what the archive has instead.
func dataFile(all []*zip.File) (*zip.File, error) {
	var names []string
	var found *zip.File
	for _, f := range all {
		if !f.FileInfo().IsDir() && !notData.MatchString(f.Name) {
			names, found = append(names, f.Name), f
		}
	}
	switch {
	case slices.Contains(names, "[Content_Types].xml") || slices.Contains(names, "META-INF/manifest.xml"):
		return nil, errors.New("it is an Excel workbook or another office document; save it as CSV")
	case found == nil:
		return nil, errors.New("it is a ZIP archive without a data file")
	case len(names) > 1:
		return nil, fmt.Errorf("it is a ZIP archive with %d data files (%s), but only one can be read; unpack it, and read the files that you need",
			len(names), listed(names))
	case found.Flags&zipEncrypted != 0:
		return nil, errors.New("it is a ZIP archive that needs a password; unpack it")
	case slices.Contains([]string{".gz", ".zst", ".bz2", ".zip", ".parquet", ".xlsx"}, strings.ToLower(path.Ext(found.Name))):
		return nil, fmt.Errorf("it is a ZIP archive whose file %s is not plain text; unpack it", listed(names))
	}
	return found, nil
}

// `listed` quotes the first few names.
func listed(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxNamed)] {
		quoted = append(quoted, fmt.Sprintf("%.100q", name))
	}
	if len(names) > maxNamed {
		quoted = append(quoted, "…")
	}
	return strings.Join(quoted, ", ")
}
