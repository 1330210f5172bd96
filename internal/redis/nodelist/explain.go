package nodelist

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// connectionOption matches a part of a connection string, as StackExchange.Redis and Azure write it.
var connectionOption = regexp.MustCompile(`(?i)^(host|port|user|password|ssl\w*|abortConnect|allowAdmin|defaultDatabase|serviceName|[a-z]+Timeout)=`)

var errConnectionString = errors.New("this is a connection string with options such as password= and ssl=: write redis://[USER:PASSWORD@]HOST:PORT[/DB], or rediss:// for ssl=True")

// foreignForms are the schemes and options of other Redis clients. The first group is quoted in
// the error, so it must match only fixed words.
var foreignForms = []struct {
	form   string // compiled only for an error, to keep every program's start short
	advice string
}{
	{schemeWith("sentinel"), sentinelAdvice},
	{option("master_name|sentinelMasterId"), sentinelAdvice},
	{schemeWith("cluster"), "write redis://HOST:PORT?cluster=true, which makes the whole Cluster one node"},
	{schemeWith("socket|[+-]unix"), "write unix:///PATH"},
	{option("password|username|user"), "write redis://[USER]:PASSWORD@HOST:PORT"},
	{option("ssl_cert_reqs|ssl_check_hostname"), "write rediss://HOST:PORT, and add ?skip_verify=true only to accept any certificate"},
	{option("ssl_ca_certs|ssl_certfile|ssl_keyfile"), "write rediss://HOST:PORT, and use -ca, -cert and -key, or TLSConfig with redlock.New"},
	{option("ssl|tls"), "write rediss://HOST:PORT for TLS, or redis://HOST:PORT for plaintext"},
}

const sentinelAdvice = "list the masters as redis://HOST:PORT, or pass one redis.NewFailoverClient per Sentinel group to redlock.NewFromClients"

func schemeWith(words string) string { return `(?i)^[\w+-]*((?:` + words + `)://)` }

func option(names string) string { return `(?i)[?&]((?:` + names + `)=)` }

// explain names the likely cause of an error from parseURL.
func explain(entry string, err error) error {
	if errors.As(err, new(clusterError)) {
		return err
	}
	for _, f := range foreignForms {
		if match := regexp.MustCompile(f.form).FindStringSubmatch(entry); match != nil {
			return fmt.Errorf("an address with %s is not supported: %s", match[1], f.advice)
		}
	}
	_, rest, _ := strings.Cut(entry, "://")
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		credentials := rest[:at]
		if _, err := url.Parse("redis://" + credentials + "@host"); err != nil || strings.ContainsAny(credentials, "/?#") {
			return fmt.Errorf("the password contains a character that is special in URLs: %w", ErrEncode)
		}
	}
	if strings.Contains(entry, "#") {
		return fmt.Errorf("the URL contains a #: put a space before a comment, or %w", ErrEncode)
	}
	if name := refusedOption(entry); name != "" {
		return fmt.Errorf("the option %s= is unknown for this scheme, or its value is invalid: correct or remove it", name)
	}
	return fmt.Errorf("the address %w: write redis://[USER:PASSWORD@]HOST:PORT[/DB]", err)
}

var optionName = regexp.MustCompile(`^([A-Za-z_]+)=`)

// refusedOption returns the name of the first option that makes a valid URL invalid, or "".
func refusedOption(entry string) string {
	base, query, _ := strings.Cut(entry, "?")
	if _, err := parseURL(base); err != nil {
		return ""
	}
	for _, option := range strings.Split(query, "&") {
		if _, err := parseURL(base + "?" + option); err != nil && !errors.As(err, new(clusterError)) && optionName.MatchString(option) {
			return optionName.FindStringSubmatch(option)[1]
		}
	}
	return ""
}
