package masters

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/quorum"
)

// Nodes returns the addresses of the nodes, whose options the caller may modify. The first
// call logs warnings about the configuration. Errors never show a password.
//
// Passwords and certificates from files are read again for each connection. Password and the
// fields of TLSConfig hold only the initial values.
func (s *Settings) Nodes() ([]nodelist.Address, error) {
	s.load.Do(func() {
		s.files.streams = map[string]string{}
		for _, step := range []func() error{s.loadAddresses, s.loadPassword, s.loadTLS} {
			if s.loadErr = step(); s.loadErr != nil {
				return
			}
		}
		s.files.sealed = true
		s.warnAboutIgnoredUsers()
	})
	if s.loadErr != nil {
		return nil, s.loadErr
	}
	if s.LossGuard > 0 && len(s.addresses) == 1 {
		return nil, exit.Errorf(exit.Usage, "-loss-guard (REDLOCK_LOSS_GUARD) needs more than one node: add nodes, or use -loss-guard off")
	}
	nodes := slices.Clone(s.addresses)
	for i, a := range s.addresses {
		options := *a.Options
		nodes[i].Options = &options
	}
	return nodes, nil
}

// nodeSource returns the setting that names the nodes. A flag overrides the environment.
func (s *Settings) nodeSource() *setting {
	if !s.inline.isSet() || s.file.isSet() && s.file.Flag {
		return &s.file
	}
	return &s.inline
}

func (s *Settings) loadAddresses() (err error) {
	from := s.nodeSource()
	switch {
	case !from.isSet():
		return exit.Errorf(exit.Usage, "no nodes: set -nodes, REDLOCK_NODES or -nodes-file")
	case s.inline.isSet() && s.file.isSet() && s.inline.Flag == s.file.Flag:
		return exit.Errorf(exit.Usage, "%s and %s are both set: use only one", s.inline.Name, s.file.Name)
	case from == &s.file:
		s.addresses, err = s.loadNodesFile()
	default:
		s.addresses, err = s.combineLists()
	}
	switch {
	case err != nil:
		return err
	case len(s.addresses) == 0:
		return from.Errorf("no nodes: the list has no address")
	case len(s.addresses) > quorum.MaxVoters: // the parser limits each list, but -nodes can be repeated
		return from.Errorf("too many nodes: got %d, and the limit is %d", len(s.addresses), quorum.MaxVoters)
	}
	if err := nodelist.CheckGroups(s.addresses); err != nil {
		return from.Errorf("%w", err)
	}
	return nil
}

func (s *Settings) loadNodesFile() ([]nodelist.Address, error) {
	if len(s.file.values) > 1 {
		s.logger().Warn("-nodes-file is repeated; only the last file is used")
	}
	list, err := s.readNodesFile()
	for _, a := range list {
		if hasPassword(a) {
			s.followNodesFile(a)
			s.noteIfWorldReadable(s.file.last())
		}
	}
	return list, err
}

func (s *Settings) readNodesFile() ([]nodelist.Address, error) {
	text, err := s.read(&s.file)
	if err != nil {
		return nil, err
	}
	list, err := nodelist.ParseFile(text)
	if err != nil {
		return nil, s.file.Errorf("%s, %w", display.Value(s.file.last()), suggestPasswordFile(err))
	}
	return list, nil
}

func suggestPasswordFile(err error) error {
	if errors.Is(err, nodelist.ErrEncode) {
		return fmt.Errorf("%w or pass it with -password-file", err)
	}
	return err
}

// read returns the text of the file that a setting names.
func (s *Settings) read(file *setting) (string, error) {
	text, err := s.files.read(file.last())
	if err != nil {
		return "", file.Errorf("%s: %w", display.Value(file.last()), err)
	}
	return text, nil
}

// combineLists interprets the values of -nodes. Single addresses accumulate, and a whole list
// replaces earlier lists.
func (s *Settings) combineLists() ([]nodelist.Address, error) {
	var singles, lastList []nodelist.Address
	lists, hasEmpty := 0, false
	for i, value := range s.inline.values {
		if slices.Contains(s.inline.values[i+1:], value) {
			continue
		}
		where := ""
		if len(s.inline.values) > 1 {
			where = fmt.Sprintf("value %d, ", i+1)
		}
		addresses, err := nodelist.ParseValue(s.inline.raw[i])
		if err != nil {
			return nil, s.inline.Errorf("%s%w", where, suggestPasswordFile(err))
		}
		hasEmpty = hasEmpty || value == ""
		for j := range addresses {
			addresses[j].Position = where + addresses[j].Position
		}
		if len(addresses) > 1 {
			lists, lastList = lists+1, addresses
		} else {
			singles = append(singles, addresses...)
		}
	}
	if lists > 0 && len(singles) > 0 {
		return nil, s.inline.Errorf("a list and a single address are both given: pass one comma-separated list, or one address per -nodes")
	}
	if lists == 0 && hasEmpty {
		return nil, s.inline.Errorf("%w", nodelist.ErrEmptyEntry)
	}
	if lists > 1 {
		s.logger().Warn("-nodes is repeated with whole lists; only the last list is used")
	}
	addresses := slices.Concat(singles, lastList)
	if s.inline.Flag && slices.ContainsFunc(addresses, hasPassword) {
		s.exposed = "the command line contains passwords, which every local user can see with ps"
	}
	return addresses, nil
}

// CheckArguments rejects "-nodes A B C", which would use one node and take B for a lock name.
func CheckArguments(c *cli.Command) error {
	from, values := input.Lookup(c, "nodes")
	if from.Flag && continuesList(values[len(values)-1], c.Args().First()) {
		return from.Errorf("a separate argument looks like another node: join the addresses with commas and no spaces")
	}
	return nil
}

var redisURL = regexp.MustCompile(`^(?i:rediss?|valkeys?|unix)://`)

// continuesList reports whether the argument is another address of the node list, rather than a
// lock name. A name such as "settle:2026" also looks like an address.
func continuesList(list, argument string) bool {
	listed, _ := nodelist.ParseValue(list)
	isOpen := len(listed) < 2 || strings.HasSuffix(list, ",")
	if redisURL.MatchString(argument) {
		return isOpen || nodelist.HasCredentials(argument)
	}
	host, port, err := net.SplitHostPort(strings.TrimSuffix(argument, ","))
	return err == nil && isOpen && slices.ContainsFunc(listed, func(a nodelist.Address) bool {
		listedHost, listedPort, _ := net.SplitHostPort(a.Addr)
		return a.Bare && (host == listedHost || port == listedPort)
	})
}
