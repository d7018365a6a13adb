package tlsconfig

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Load reads the key repository at place, and selects the certificate with the label. An empty repository is no error,
// unless it would replace keys that are in use. After an error, the previous keys remain.
func (k *Keys) Load(place, label string, channelLabels ...string) error {
	r, isFallback, err := k.find(place, label)
	if err != nil {
		return err
	}
	if r != nil {
		r.choose(label)
		r.substitute = k.describeSubstitute(r, place, isFallback)
	}
	k.advice.Store(new(k.trustAdvice(r, place)))
	if old := k.ring.Load(); old != nil && place != "" {
		if lost := old.lostIn(r, label, channelLabels); lost != "" {
			return fmt.Errorf("SSLKEYR(%s) has no %s%s", place, lost, k.TrustAdvice())
		}
	}
	k.ring.Store(r)
	return nil
}

// find reads the repository, and logs what it leaves unused. The result is nil if it is empty.
func (k *Keys) find(place, label string) (r *keyring, isFallback bool, err error) {
	r, isFallback, err = k.findByName(k.resolve(place))
	if err != nil {
		return nil, false, err
	}
	dir := k.directoryOf(place)
	if r != nil {
		r.choose(label) // so that addMounted does not change the default
		dir = r.dir
	}
	mount := ""
	switch {
	case isMount(dir):
		mount = dir
	case !r.hasCertificate():
		mount = k.Fallback
	}
	if mount != "" {
		wasEmpty := r == nil
		r, err = k.addMounted(r, mount)
		if err != nil {
			return nil, false, err
		}
		isFallback = isFallback || mount != dir && (wasEmpty || r.hasCertificate())
	}
	k.logUnused(cmp.Or(r, newKeyring()), slices.Compact([]string{dir, mount}))
	return r, isFallback, nil
}

// findByName tries place, then Fallback, and then a key database of IBM's at place.
func (k *Keys) findByName(place string) (r *keyring, isFallback bool, err error) {
	r, err = k.read(place)
	if err != nil || r.hasCertificate() {
		return r, false, err
	}
	fallback, err := k.read(k.Fallback)
	if err != nil || fallback != nil {
		return fallback, true, err
	}
	if r == nil {
		r, err = k.readDatabase(place)
	}
	return r, false, err
}

// directoryOf returns the directory that place names or is in. It is blank if place is.
func (k *Keys) directoryOf(place string) string {
	if place == "" {
		return ""
	}
	place = k.resolve(place)
	if is, _ := isDir(place); is {
		return filepath.Clean(place)
	}
	return filepath.Dir(place)
}

// defaultStem is the file name in IBM's initial SSLKEYR. It stands for the directory that contains it.
const defaultStem = "key"

// Substitution warns if the keys in use are not those that SSLKEYR names, as after a typing error. It is usually blank.
func (k *Keys) Substitution() string {
	if r := k.ring.Load(); r != nil {
		return r.substitute
	}
	return ""
}

// CheckName refuses a place that names nothing, so that Load would use other keys from its directory. A place whose directory has
// no keys yet is accepted, and Load reports those that cannot be read.
func (k *Keys) CheckName(place string) error {
	resolved := k.resolve(place)
	r, _ := k.read(resolved)
	name := filepath.Base(withoutForeignExtension(resolved))
	if r == nil || !r.besideName || name == defaultStem || r.byLabel[strings.ToLower(strings.TrimSuffix(name, filepath.Ext(name)))] != nil {
		return nil
	}
	if slices.ContainsFunc([]string{"", ".kdb", ".jks"}, func(ext string) bool { return exists(resolved + ext) }) {
		return nil // Load explains what it uses instead
	}
	return fmt.Errorf("SSLKEYR(%s) names no directory, key store or key, so other keys from %s would be used; "+
		"correct the name, create the key store first, or name the directory", place, r.dir)
}

func (k *Keys) describeSubstitute(r *keyring, place string, isFallback bool) string {
	name, dir := filepath.Base(place), filepath.Dir(k.resolve(place))
	named := r.byLabel[strings.ToLower(strings.TrimSuffix(name, filepath.Ext(name)))]
	switch {
	case place == "" || place == filepath.Join(k.Home, "ssl", defaultStem):
		return ""
	case isFallback:
		dir = k.Fallback
	case !r.besideName, name == defaultStem, named != nil && named == r.standard:
		return ""
	}
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	used := "trusted certificates"
	if r.standard != nil {
		used = fmt.Sprintf("certificate %q and trusted certificates", r.standard.Leaf.Subject)
	}
	return fmt.Sprintf("SSLKEYR(%s) does not name the keys in use: qmgrd uses the %s from %s. "+
		"Correct the name or, if that is intended, run ALTER QMGR SSLKEYR('%[3]s')", place, used, dir)
}

// Forget drops the keys, so that the next Load has none to preserve.
func (k *Keys) Forget() { k.ring.Store(nil) }

// Lacks reports whether there are certificates, but none with the label.
func (k *Keys) Lacks(label string) bool {
	r := k.ring.Load()
	return r.hasCertificate() && r.byLabel[strings.ToLower(label)] == nil
}

// lostIn names what is in use and missing from next.
func (r *keyring) lostIn(next *keyring, label string, channelLabels []string) string {
	switch {
	case r.hasCertificate() && !next.hasCertificate():
		return "private key with a certificate"
	case next == nil:
		return "certificates"
	}
	for _, pair := range r.byLabel {
		// A new certificate may take over under another name. One that was there for another purpose may not.
		if pair.Leaf.Equal(next.standard.Leaf) && !pair.Leaf.Equal(r.standard.Leaf) {
			channelLabels = append(channelLabels, label)
		}
	}
	for _, name := range channelLabels {
		if key := strings.ToLower(name); r.byLabel[key] != nil && next.byLabel[key] == nil {
			return "certificate for CERTLABL(" + name + ")"
		}
	}
	return ""
}

// resolve looks for a relative name in the working directory, the queue manager's directory and its ssl directory.
func (k *Keys) resolve(place string) string {
	if place == "" || filepath.IsAbs(place) {
		return place
	}
	for _, dir := range []string{"", k.Home, filepath.Join(k.Home, "ssl")} {
		for _, ext := range []string{"", ".p12", ".pfx", ".kdb", ".jks"} {
			if name := filepath.Join(dir, place); exists(name + ext) {
				return name
			}
		}
	}
	return place
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

var conversions = []struct{ ext, format, command string }{
	{".jks", "Java's own format", "keytool -importkeystore -srckeystore %s -destkeystore %s -deststoretype PKCS12 " +
		"-deststorepass PASSWORD -destkeypass PASSWORD"},
}

func withoutForeignExtension(place string) string {
	if place == databaseName(place) {
		return strings.TrimSuffix(place, filepath.Ext(place))
	}
	for _, c := range conversions {
		if strings.EqualFold(filepath.Ext(place), c.ext) {
			return place[:len(place)-len(c.ext)]
		}
	}
	return place
}

// ConversionAdvice says how to convert the key store at place, if its format cannot be read, or why a key database is not in use.
func (k *Keys) ConversionAdvice(place string) string {
	place = k.resolve(place)
	stem := withoutForeignExtension(place)
	for _, c := range conversions {
		file := stem + c.ext
		if strings.EqualFold(place, file) {
			file = place
		}
		if (file == place || exists(file)) && !exists(stem+".p12") {
			return fmt.Sprintf("key repository %s is in %s: export it to PKCS#12 with: "+c.command, file, c.format, file, stem+".p12")
		}
	}
	return k.databaseAdvice(place)
}
