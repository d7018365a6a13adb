package spans

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// The SDK reads the standard variables too, but it passes over bad values, or prints them with their secrets. So they are checked here.

// ErrNoCollector means that nothing asks for spans.
var ErrNoCollector = errors.New("no collector is configured; set OTEL_EXPORTER_OTLP_ENDPOINT, or Endpoint in the OpenTelemetry stanza of qm.ini")

const (
	maxQueue  = 65536     // spans
	maxMillis = 3_600_000 // of a delay or a timeout
)

type settings struct {
	endpoint *url.URL // without a user
	grpc     bool
	headers  map[string]string
	secrets  []string // never logged
	tls      tls.Config

	queue, batch                 int
	delay, timeout, batchTimeout time.Duration

	warnings []string
}

func variable(name string) string { return strings.TrimSpace(os.Getenv(name)) }

// exporterVariable prefers the variable for traces to the one for all signals.
func exporterVariable(suffix string) (name, value string) {
	name = "OTEL_EXPORTER_OTLP_TRACES_" + suffix
	if variable(name) == "" {
		name = "OTEL_EXPORTER_OTLP_" + suffix
	}
	return name, variable(name)
}

// readSettings fails if it is not clear where and how to send spans. Other bad values are warnings.
func readSettings(iniEndpoint string) (*settings, error) {
	source, endpoint := exporterVariable("ENDPOINT")
	if endpoint == "" {
		source, endpoint = "Endpoint in qm.ini", iniEndpoint
	}
	exporters := strings.Split(strings.ToLower(strings.ReplaceAll(cmp.Or(variable("OTEL_TRACES_EXPORTER"), "otlp"), " ", "")), ",")
	protocolName, protocol := exporterVariable("PROTOCOL")
	s := &settings{grpc: strings.EqualFold(protocol, "grpc"), headers: map[string]string{}}
	switch {
	case endpoint == "":
		return nil, ErrNoCollector
	case strings.EqualFold(variable("OTEL_SDK_DISABLED"), "true"):
		return nil, errors.New("OTEL_SDK_DISABLED is true")
	case !slices.Contains(exporters, "otlp"):
		return nil, errors.New("OTEL_TRACES_EXPORTER does not name otlp")
	case protocol != "" && !s.grpc && !strings.EqualFold(protocol, "http/protobuf"):
		return nil, fmt.Errorf("%s must be http/protobuf or grpc", protocolName)
	case len(exporters) > 1:
		s.warnings = append(s.warnings, "only otlp in OTEL_TRACES_EXPORTER has an effect")
	}
	if err := s.setEndpoint(source, endpoint); err != nil {
		return nil, err
	}
	s.readTuning()
	return s, cmp.Or(s.setHeaders(exporterVariable("HEADERS")), s.readCertificates())
}

func (s *settings) setEndpoint(source, text string) error {
	if s.grpc && !strings.Contains(text, "://") {
		if _, insecure := exporterVariable("INSECURE"); strings.EqualFold(insecure, "true") {
			text = "http://" + text
		} else {
			text = "https://" + text
		}
	}
	u, err := url.Parse(text)
	// A password with an unescaped slash would pass for a port and a path.
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "?#") ||
		strings.Contains(u.Path, "@") {
		return fmt.Errorf("%s must be an http or https URL without a query, such as http://localhost:4318", source)
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16); err != nil || port == 0 {
		return fmt.Errorf("the port of %s must be from 1 to 65535", source)
	}
	if u.User != nil {
		password, _ := u.User.Password()
		basic := base64.StdEncoding.EncodeToString([]byte(u.User.Username() + ":" + password))
		s.headers["authorization"], s.secrets, u.User = "Basic "+basic, append(s.secrets, basic, password), nil
	}
	switch path := strings.TrimRight(u.Path, "/"); {
	case s.grpc && path != "":
		s.ignore("the path of "+source, "none with grpc")
	case !strings.Contains(source, "_TRACES_"):
		if strings.HasSuffix(path, "/v1/traces") {
			s.warnings = append(s.warnings, source+" should not end in /v1/traces, because that is added")
		}
		u = u.JoinPath("v1/traces")
	}
	s.endpoint = u
	return nil
}

func (s *settings) setHeaders(source, text string) error {
	for i, pair := range strings.Split(text, ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		name, escaped, found := strings.Cut(pair, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		value, err := url.PathUnescape(strings.TrimSpace(escaped))
		if !found || err != nil || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return fmt.Errorf("entry %d of %s must be name=value, with a percent-encoded value", i+1, source)
		}
		s.headers[name], s.secrets = value, append(s.secrets, strings.Fields(value)...)
	}
	return nil
}

// readCertificates prefers the variables for traces, as the SDK does for gRPC.
func (s *settings) readCertificates() error {
	for _, prefix := range []string{"OTEL_EXPORTER_OTLP_", "OTEL_EXPORTER_OTLP_TRACES_"} {
		roots, certificate, key := variable(prefix+"CERTIFICATE"), variable(prefix+"CLIENT_CERTIFICATE"), variable(prefix+"CLIENT_KEY")
		if roots+certificate+key != "" && s.endpoint.Scheme != "https" {
			return fmt.Errorf("%sCERTIFICATE, CLIENT_CERTIFICATE and CLIENT_KEY need an https endpoint", prefix)
		}
		if roots != "" {
			pem, err := os.ReadFile(roots)
			s.tls.RootCAs = x509.NewCertPool()
			found := s.tls.RootCAs.AppendCertsFromPEM(pem)
			if err != nil || !found {
				return fmt.Errorf("%sCERTIFICATE must be the absolute path of a readable file of PEM certificates", prefix)
			}
		}
		if certificate+key != "" {
			pair, err := tls.LoadX509KeyPair(certificate, key)
			if err != nil { // err would show a key that is given instead of its file
				return fmt.Errorf("%sCLIENT_CERTIFICATE and %[1]sCLIENT_KEY must be the absolute paths of matching PEM files", prefix)
			}
			s.tls.Certificates = []tls.Certificate{pair}
		}
	}
	return nil
}

func (s *settings) readTuning() {
	timeout, _ := exporterVariable("TIMEOUT")
	compression, _ := exporterVariable("COMPRESSION")
	s.queue = s.number("OTEL_BSP_MAX_QUEUE_SIZE", 2048, maxQueue)
	s.batch = min(s.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512, maxQueue), s.queue)
	s.delay = time.Duration(s.number("OTEL_BSP_SCHEDULE_DELAY", 5000, maxMillis)) * time.Millisecond
	s.batchTimeout = time.Duration(s.number("OTEL_BSP_EXPORT_TIMEOUT", 30_000, maxMillis)) * time.Millisecond
	s.timeout = time.Duration(s.number(timeout, 10_000, maxMillis)) * time.Millisecond
	s.checkWord(compression, variable(compression), "gzip, none")
	for name, words := range map[string]string{
		"OTEL_SDK_DISABLED":   "true, false",
		"OTEL_TRACES_SAMPLER": "always_on, always_off, traceidratio, parentbased_always_on, parentbased_always_off, parentbased_traceidratio",
	} {
		s.checkWord(name, strings.ToLower(variable(name)), words)
	}
	if ratio, err := strconv.ParseFloat(cmp.Or(variable("OTEL_TRACES_SAMPLER_ARG"), "1"), 64); err != nil || !(ratio >= 0 && ratio <= 1) {
		s.ignore("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1")
	} else if sampler := strings.ToLower(variable("OTEL_TRACES_SAMPLER")); sampler == "parentbased_always_off" {
		s.ignore("OTEL_TRACES_SAMPLER", "always_off, because every span has a sampled parent")
	} else if ratio < 1 && sampler != "traceidratio" {
		s.ignore("OTEL_TRACES_SAMPLER_ARG", "the sampler traceidratio, because every span has a sampled parent")
	}
	for name := range strings.FieldsSeq(`OTEL_ATTRIBUTE_COUNT_LIMIT OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT
		OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT`) {
		if _, err := strconv.Atoi(cmp.Or(os.Getenv(name), "0")); err != nil {
			s.ignore(name, "a whole number")
		}
	}
}

func (s *settings) number(name string, otherwise, limit int) int {
	n, err := strconv.Atoi(cmp.Or(variable(name), strconv.Itoa(otherwise)))
	if err != nil || n < 1 || n > limit {
		s.ignore(name, fmt.Sprintf("a number from 1 to %d", limit))
		return otherwise
	}
	return n
}

func (s *settings) checkWord(name, value, words string) {
	if value != "" && !slices.Contains(strings.Split(words, ", "), value) {
		s.ignore(name, "one of "+words)
	}
}

func (s *settings) ignore(name, advice string) {
	s.warnings = append(s.warnings, name+" is ignored: use "+advice)
}

// collector names the endpoint in the log. Some collectors have a token in the path.
func (s *settings) collector() string { return s.endpoint.Scheme + "://" + s.endpoint.Host }

// redact returns the text of an export error, which may quote the request.
func (s *settings) redact(err error) string {
	text, _, _ := strings.Cut(err.Error(), "body: ")
	sent := url.URL{Scheme: s.endpoint.Scheme, Host: s.endpoint.Host, Path: s.endpoint.Path}
	pairs := []string{sent.String(), s.collector()}
	if failed, ok := errors.AsType[*url.Error](err); ok { // after a redirect, it has another URL
		pairs = slices.Insert(pairs, 0, failed.URL, s.collector())
	}
	for _, secret := range slices.SortedFunc(slices.Values(s.secrets), func(a, b string) int { return len(b) - len(a) }) {
		if len(secret) > 3 { // a value such as tenant=1 would garble status codes
			pairs = append(pairs, secret, "***")
		}
	}
	return clean(strings.NewReplacer(pairs...).Replace(strings.TrimRight(text, " (:")))
}
