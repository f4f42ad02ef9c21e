package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// nobody runs the server in place of root, which PostgreSQL refuses.
const nobody = 65534

// withPostgres runs commands one after the other against a new server, and then deletes the server. `beside` may be nil. It runs
// at the same time as the last command, and ends with the server at the latest.
func withPostgres(beside *exec.Cmd, commands ...*exec.Cmd) (err error) {
	dir, err := os.MkdirTemp("", "holdfast-sandbox-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	port, err := freePort()
	if err != nil {
		return err
	}
	password := rand.Text()
	if err := startPostgres(dir, port, password); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, administer(dir, "pg_ctl", "stop", "--mode=immediate")) }()
	env := append(os.Environ(), "DATABASE=postgres://postgres@127.0.0.1:"+port+"/postgres", "HOLDFAST_SECRET_PG="+password,
		"PGHOST=127.0.0.1", "PGPORT="+port, "PGUSER=postgres", "PGDATABASE=postgres", "PGPASSWORD="+password, "PGTZ=UTC")
	for i, command := range commands {
		command.Env = env
		if beside != nil && i == len(commands)-1 {
			beside.Env = env
			if err := beside.Start(); err != nil {
				return fmt.Errorf("%s: %w", beside, err)
			}
		}
		if err := command.Run(); err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
	}
	return nil
}

func startPostgres(dir, port, password string) error {
	err := os.WriteFile(filepath.Join(dir, "password"), []byte(password), 0o644) // the directory is private
	if err == nil && os.Geteuid() == 0 {
		err = os.Chown(dir, nobody, nobody)
	}
	if err == nil {
		err = administer(dir, "initdb", "--username=postgres", "--pwfile=password", "--auth=scram-sha-256", "--encoding=UTF8", "--no-locale", "--no-sync")
	}
	if err != nil {
		return err
	}
	return administer(dir, "pg_ctl", "start", "--log=log", "--options=-h 127.0.0.1 -k '' -c wal_level=logical -c max_slot_wal_keep_size=1GB -p "+port)
}

// administer runs a program of PostgreSQL on the server in dir.
func administer(dir, program string, args ...string) error {
	command := exec.Command(find(program), append(args, "--pgdata=data")...)
	command.Dir = dir
	if os.Geteuid() == 0 {
		command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("this recipe needs PostgreSQL, but %s has failed: %w\n%s", program, err, out)
	}
	return nil
}

// psql returns a command that runs a file of SQL, and prints the rows.
func psql(file string) *exec.Cmd {
	command := exec.Command(find("psql"), "-XAtq", "--set=ON_ERROR_STOP=1", "--file="+file)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command
}

// find returns the path of a program that `make postgres` has fetched, or else its path on Debian, which keeps it out of PATH, or else its name.
func find(program string) string {
	if fetched, err := filepath.EvalSymlinks("../../build/postgres/bin/" + program); err == nil {
		path, _ := filepath.Abs(fetched) // the working directory exists
		return path
	}
	paths, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program) // the pattern is valid
	return append(paths, program)[0]
}

func freePort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return fmt.Sprint(listener.Addr().(*net.TCPAddr).Port), listener.Close()
}
