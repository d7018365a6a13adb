package paths

// InstallationName is the INSTNAME that status commands report.
const InstallationName = "Installation1"
