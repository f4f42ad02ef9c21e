package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// nobody is the user and the group of the server if the demo runs as root, which PostgreSQL refuses.
const nobody = 65534

// installations are where Debian, Red Hat, Homebrew and Postgres.app keep the server, outside of PATH.
var installations = []string{
	"/usr/lib/postgresql/[1-9][0-9]/bin", "/usr/pgsql-[1-9][0-9]/bin", "/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin",
	"/Applications/Postgres.app/Contents/Versions/latest/bin",
}

// findPostgres returns the directory with the server's programs: `given` if that is set, else one in PATH, else the newest installation.
func findPostgres(given string, patterns []string) (string, error) {
	if given != "" {
		if !hasServer(given) {
			return "", fmt.Errorf("--postgres-bin must be a directory with the programs initdb and postgres, got %s", given)
		}
		return filepath.Abs(given)
	}
	dirs := filepath.SplitList(os.Getenv("PATH"))
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern) // fails only for a malformed pattern
		slices.Reverse(found)
		dirs = append(dirs, found...)
	}
	for _, dir := range dirs {
		if filepath.IsAbs(dir) && hasServer(dir) {
			return dir, nil
		}
	}
	return "", errors.New("found no PostgreSQL server; install version 13 or newer, or name the directory of its initdb with --postgres-bin. " +
		"In a clone of Holdfast on Debian or Ubuntu, `make demo-views` fetches one")
}

func hasServer(dir string) bool {
	_, noInitdb := exec.LookPath(dir + "/initdb")
	_, noServer := exec.LookPath(dir + "/postgres")
	return noInitdb == nil && noServer == nil
}

// database is a temporary PostgreSQL server.
type database struct {
	bin, log string
	// `dir` is outside the demo's directory, which the server's user may not be allowed to enter.
	dir               string
	address, password string
	user              *syscall.Credential
	// `process` is initdb at first, and then the server.
	process *procs.Process
}

// `create` initializes the server's files. The server gets a password, because any user of the machine can reach its port.
func (db *database) create(ctx context.Context) (err error) {
	if db.dir, err = os.MkdirTemp("", "holdfast-demo-postgres-"); err != nil {
		return err
	}
	db.password = rand.Text()
	file := filepath.Join(db.dir, "password")
	if err := os.WriteFile(file, []byte(db.password), 0o600); err != nil {
		return err
	}
	if os.Geteuid() == 0 {
		db.user = &syscall.Credential{Uid: nobody, Gid: nobody}
		if err := errors.Join(os.Chown(file, nobody, nobody), os.Chown(db.dir, nobody, nobody)); err != nil {
			return err
		}
	}
	err = db.launch("initdb", "--pgdata=data", "--username=postgres", "--auth=scram-sha-256", "--pwfile=password", "--encoding=UTF8", "--no-locale", "--no-sync")
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-db.process.Done():
	}
	if !db.process.Exit().OK() {
		return db.ended("initdb")
	}
	return nil
}

// `start` starts the server, and does not wait for it.
func (db *database) start() (err error) {
	if db.address, err = nodes.FreeAddress(); err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(db.address)
	if err != nil {
		return err
	}
	return db.launch("postgres", "-D", "data", "-h", host, "-p", port, "-k", "", "-c", "wal_level=logical", "-c", "fsync=off")
}

func (db *database) launch(program string, args ...string) error {
	log, err := os.OpenFile(db.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	db.process, err = procs.Start(procs.Spec{
		Path: filepath.Join(db.bin, program), Args: args, Env: []string{"LC_ALL=C"}, Dir: db.dir, User: db.user,
		Stdout: log, Stderr: log, DieWithParent: true,
	})
	if db.user != nil && errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w; PostgreSQL does not run as root, so the user nobody must be able to reach %s and %s", err, db.bin, os.TempDir())
	}
	return err
}

func (db *database) ended(program string) error {
	return fmt.Errorf("%s has ended with %s: %s; its log is %s", program, db.process.Exit(), procs.LastLine(db.log), db.log)
}

func (db *database) url() string {
	return "postgres://postgres@" + db.address + "/postgres?sslmode=disable"
}

func (db *database) connect(ctx context.Context) (*pgconn.PgConn, error) {
	return pgconn.Connect(ctx, db.url()+"&password="+db.password)
}

// `remove` stops the server and deletes its files.
func (db *database) remove() error {
	if db.process != nil {
		if err := db.process.Signal(syscall.SIGQUIT); err != nil { // unlike SIGKILL, this frees the shared memory
			return err
		}
		<-db.process.Done()
	}
	return os.RemoveAll(db.dir)
}

// forgetPostgresVariables unsets PGOPTIONS, PGSERVICE and the like, which are meant for the user's own databases.
func forgetPostgresVariables() {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // never fails on Unix
		}
	}
}
