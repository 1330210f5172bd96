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

var errConnectionString = errors.New("this is a connection string with options such as password= and ssl=: write redis://[USER:PASSWORD@]HOST:PORT[/DB], or rediss:// for ssl=True; for serviceName=, " + sentinelAdvice)

// foreignForms are the schemes and options of other Redis clients. The first group is quoted in
// the error, so it must match only fixed words.
var foreignForms = []struct {
	form   string // compiled only for an error, to keep every program's start short
	advice string
}{
	{schemeWith("sentinel"), sentinelAdvice},
	{option("sentinelMasterId|master_set|masterName|master|service_name|sentinels?"), sentinelAdvice},
	{schemeWith("cluster"), "write redis://HOST:PORT?cluster=true, which makes the whole Cluster one node"},
	{schemeWith("socket|[+-]unix"), "write unix:///PATH"},
	{option("password|username|user"), "write redis://[USER]:PASSWORD@HOST:PORT, or add master_name= for a Sentinel group"},
	{option("ssl_cert_reqs|ssl_check_hostname"), "write rediss://HOST:PORT, and add ?skip_verify=true only to accept any certificate"},
	{option("ssl_ca_certs|ssl_certfile|ssl_keyfile"), "write rediss://HOST:PORT, and use -ca, -cert and -key, or TLSConfig with redlock.New"},
	{option("ssl|tls"), "write rediss://HOST:PORT for TLS, or redis://HOST:PORT for plaintext"},
}

const sentinelAdvice = "write redis://SENTINEL:26379?master_name=NAME&addr=SENTINEL2:26379"

// An optionError describes a mistake in the options of a Cluster or a Sentinel group, without
// quoting the URL.
type optionError struct{ error }

func schemeWith(words string) string { return `(?i)^[\w+-]*((?:` + words + `)://)` }

func option(names string) string { return `(?i)[?&]((?:` + names + `)=)` }

// explain names the likely cause of an error from parseURL.
func explain(entry string, err error) error {
	if errors.As(err, new(optionError)) {
		return err
	}
	if strings.Contains(entry, "master_name=") {
		return explainGroup(entry, err)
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
	if refusal := checkEachOption(entry, ""); refusal != nil {
		return refusal
	}
	return fmt.Errorf("the address %w: write redis://[USER:PASSWORD@]HOST:PORT[/DB]", err)
}

// explainGroup is like explain for the address of a Sentinel group.
func explainGroup(entry string, err error) error {
	// A password may contain an &, so the error must not name an option that follows password=.
	untilPassword := strings.SplitAfter(entry, "password=")[0]
	if refusal := checkEachOption(untilPassword, "master_name=any&"); refusal != nil {
		return refusal
	}

	const form = "redis://[USER:PASSWORD@]SENTINEL:PORT[/DB]?master_name=NAME[&addr=SENTINEL:PORT][&username=USER][&password=PASSWORD]"
	if HasCredentials(entry) {
		return fmt.Errorf("the address %w: write %s, and %w", err, form, ErrEncode)
	}
	return fmt.Errorf("the address %w: write %s", err, form)
}

var optionName = regexp.MustCompile(`^[A-Za-z_]+=`)

// checkEachOption returns an error that names the first option that makes a valid URL invalid, or nil.
// It parses each option separately, after the options in required.
func checkEachOption(entry, required string) error {
	base, query, _ := strings.Cut(entry, "?")
	if _, err := parseURL(base); err != nil {
		return nil //nolint:nilerr // no option is at fault
	}
	for option := range strings.SplitSeq(query, "&") {
		_, err := parseURL(base + "?" + required + option)
		if name := optionName.FindString(option); name != "" && err != nil && !errors.As(err, new(optionError)) {
			return fmt.Errorf("the option %s is unknown for this scheme, or its value is invalid: correct or remove it", name)
		}
	}
	return nil
}
