# The test's programs stand in for those that "make build" compiles. "make demo-console" runs until Ctrl-C, and has its own test.
PATH=$system_path
ln -s "$REPOSITORY"/{Makefile,make,examples} .
mkdir bin && ln -s "$BUILT"/{qmgrd,runmqsc} bin/
make() { [ "$1" = demo-console ] || MAKEFLAGS= command make BUILD=: "$@"; }
#> make build
prints MQRC_NOT_AUTHORIZED mqrc 2035
