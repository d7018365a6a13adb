# The test's programs stand in for those that "make build" compiles, and "make test" is what runs this.
PATH=$system_path
ln -s "$REPOSITORY"/{Makefile,make,examples} .
mkdir bin && ln -s "$BUILT"/{qmgrd,runmqsc} bin/
make() { [ "$1" = test ] || MAKEFLAGS= command make BUILD=: "$@"; }
#> make build
prints MQRC_NOT_AUTHORIZED mqrc 2035
