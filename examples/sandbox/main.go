// Sandbox runs a command with temporary servers on the loopback interface. Files in the current directory choose the servers, and
// variables tell the command where they are:
//
//	topics/NAME.jsonl  KAFKA     a simulated broker. Each line has the key and the value of one record
//	topics/NAME.avsc   REGISTRY  a simulated Schema Registry. The topic's values are encoded with this schema
//	service.json       SERVICE   a slow HTTP service with an answer for each path. The first request for a path fails
//	schema.sql         DATABASE  a real PostgreSQL, whose password is HOLDFAST_SECRET_PG. result.sql runs after the command,
//	                             or live.sql beside it
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("sandbox: ")
	if len(os.Args) < 2 {
		log.Fatal("expected a command to run, such as: holdfast run --local -- python3 job.py")
	}
	// The terminal sends these signals to the command too, and the servers must outlive the command.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGHUP)
	if err := run(exec.Command(os.Args[1], os.Args[2:]...)); err != nil {
		log.Fatal(err)
	}
}

func run(command *exec.Cmd) error {
	for file, start := range map[string]func(string) error{"topics": startKafka, "service.json": startService} {
		if !exists(file) {
			continue
		}
		if err := start(file); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	switch {
	case exists("live.sql"):
		return withPostgres(psql("live.sql"), psql("schema.sql"), command)
	case exists("schema.sql"):
		return withPostgres(nil, psql("schema.sql"), command, psql("result.sql"))
	}
	return command.Run()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// export sets a variable for the command, and shows it to the user.
func export(name, value string) error {
	log.Printf("%s=%s", name, value)
	return os.Setenv(name, value)
}
