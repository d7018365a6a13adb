package nativeha

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// Variable turns replication on in a container, as in IBM's image.
const Variable = "MQ_NATIVE_HA"

// IBM's Helm chart mounts the replication key as the label ha of this repository.
const (
	containerKeys  = "/etc/mqm/ha/pki/keys"
	containerLabel = "ha"
)

func isOn(variable string) bool { return !isOff(os.Getenv(variable)) }

func isOff(value string) bool {
	switch strings.ToUpper(value) {
	case "", "NO", "N", "FALSE", "F", "0":
		return true
	}
	return false
}

// ContainerInstance returns the name of this container's instance, or "" if the environment does not ask for replication.
func ContainerInstance() string {
	if !isOn(Variable) {
		return ""
	}
	host, _ := os.Hostname()
	return cmp.Or(os.Getenv("HOSTNAME"), host)
}

// ReadEnvironment applies the variables of IBM's Helm chart. They replace what qm.ini says.
func (c *Config) ReadEnvironment() error {
	c.group.readEnvironment()
	name := ContainerInstance()
	if name == "" {
		return nil
	}
	c.hasLocalStanza, c.Name = true, name
	if err := ValidName(name); err != nil {
		return fmt.Errorf("HOSTNAME: %w", err)
	}
	var listed Config
	for n := range 3 {
		prefix := fmt.Sprintf("%s_INSTANCE_%d_", Variable, n)
		name, address := os.Getenv(prefix+"NAME"), os.Getenv(prefix+"REPLICATION_ADDRESS")
		if name+address == "" {
			continue
		}
		listed.BeginStanza(InstanceStanza)
		if err := listed.setInstanceName(name); err != nil {
			return fmt.Errorf("%sNAME: %w", prefix, err)
		}
		if err := listed.setInstanceAddress(address); err != nil {
			return fmt.Errorf("%sREPLICATION_ADDRESS: %w", prefix, err)
		}
	}
	if len(listed.Instances) == 3 {
		c.Instances = listed.Instances
	} else if len(listed.Instances) > 0 || len(c.members()) == 0 {
		return fmt.Errorf("%s needs %[1]s_INSTANCE_n_NAME and %[1]s_INSTANCE_n_REPLICATION_ADDRESS for n = 0, 1 and 2", Variable)
	}
	if repository := os.Getenv(Variable + "_KEY_REPOSITORY"); repository != "" {
		c.KeyRepository = repository
	} else if isOn(Variable + "_TLS") {
		c.KeyRepository, c.CertificateLabel = containerKeys, containerLabel
	}
	if spec := os.Getenv(Variable + "_CIPHERSPEC"); spec != "" {
		if err := c.setCipherSpec(spec); err != nil {
			return fmt.Errorf("%s_CIPHERSPEC: %w", Variable, err)
		}
	}
	return nil
}

// ReadsVariable reports whether a variable has an effect in this container.
func ReadsVariable(name string) bool {
	suffix, ours := strings.CutPrefix(name, Variable+"_")
	if ours && new(groupSettings).variables()[suffix] != nil {
		return true
	}
	switch suffix {
	case "TLS", "CIPHERSPEC", "KEY_REPOSITORY", "IN_SYNC_TIMEOUT":
	default:
		ours = ours && strings.HasPrefix(suffix, "INSTANCE_")
	}
	return ours && isOn(Variable)
}
