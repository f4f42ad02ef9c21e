package postgrestest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/holdfast-io/holdfast/internal/require"
)

// These are the options of CREATE DATABASE for two orders of text that only the database knows.
const (
	English = "LOCALE 'en_US.UTF-8'"
	ICU     = "LOCALE_PROVIDER icu ICU_LOCALE 'en-US' LOCALE 'C.UTF-8'"
)

// UseLocale replaces the database `shop` with an empty one in English or ICU. It skips the test if the server is too old.
func (s *Server) UseLocale(options string) {
	s.t.Helper()
	if options == English {
		s.ProvideEnglish()
	} else if s.Version(s.t) < 15 {
		s.t.Skip("a database under ICU needs PostgreSQL 15")
	}
	_, err := s.psql("postgres", "DROP DATABASE shop; CREATE DATABASE shop OWNER app TEMPLATE template0 "+options)
	require.NoError(s.t, err)
}

// ProvideEnglish restarts the server with the locale en_US.UTF-8, if the machine lacks that locale.
func (s *Server) ProvideEnglish() {
	s.t.Helper()
	if installed, _ := exec.Command("locale", "-a").Output(); bytes.Contains(installed, []byte("en_US.utf8")) {
		return
	}
	compiled, err := runScript("locale.sh")
	require.NoError(s.t, err)
	dir := filepath.Join(s.dir, "locale") // the server's user may not be allowed into the checkout
	require.NoError(s.t, os.CopyFS(dir, os.DirFS(compiled)))
	s.env = []string{"LOCPATH=" + dir}
	s.stop()
	s.Restart()
}
