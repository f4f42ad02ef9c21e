# Few linters, each for a class of mistakes that tests find late. `make lint` runs them, `make fix-lint` and
# `make fix-fmt` repair what can be repaired.
version: "2"

run:
  allow-parallel-runners: true # another checkout may be at it
  build-tags: [full, publicfiles] # the files of planted bugs and crash points compile in their own tests
  relative-path-mode: gomod

linters:
  default: none
  enable:
    - errcheck     # an error that nobody looked at
    - errorlint    # errors compared by identity or text instead of errors.Is / errors.As
    - govet        # the mistakes go vet knows, copied locks among them
    - ineffassign  # an assignment that nothing reads
    - misspell     # typing errors in comments and messages
    - revive       # comments on exported names and packages only (see settings)
    - staticcheck  # bugs and needless complications
    - unused       # code without a caller
  settings:
    errcheck:
      exclude-functions:
        # Printing to a terminal: when it fails there is nowhere to say so.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush
    revive:
      rules:
        - name: exported
          arguments:
            # Naming is for the reviewer; this rule is here for the comments.
            - disableStutteringCheck
        - name: package-comments
    staticcheck:
      checks:
        - all
        # Comments on exported names and packages are revive's: one report for one finding.
        - -ST1000
        - -ST1020
        - -ST1021
        - -ST1022
        # Embedded fields may be named where that tells the reader whose method it is.
        - -QF1008
  exclusions:
    # Files with the "Code generated ... DO NOT EDIT." line: what the generator writes is not ours to mend.
    generated: strict
    # No presets: an exclusion is written here, with its reason, or does not exist.
    presets: []
    rules:
      # Names in tests and main packages are exported to nobody.
      - linters: [revive]
        path: (_test\.go$|^integration/)
        text: "exported .* should have comment"
      # The members of an enumeration are told apart by their comments, which need not begin with the name.
      - linters: [revive]
        text: "comment on exported const .* should be of the form"
      # Closing what was only read, or on a path that already fails: the error changes nothing. Files that
      # were written are closed with the error looked at; that is the reviewer's to see.
      - linters: [errcheck]
        source: "defer .*\\.Close\\(\\)"
      # A test that lets go of things at its end: the assertions are made by then.
      - linters: [errcheck]
        path: _test\.go$
        source: "\\.(Close|Stop|Shutdown|RemoveAll)\\("
    paths:
      # Packages of other languages may bring Go files with them.
      - node_modules

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict
    paths:
      - node_modules

issues:
  # All of them: a bound would hide the rest until the first are mended.
  max-issues-per-linter: 0
  max-same-issues: 0
