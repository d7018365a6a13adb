# The test's programs stand in for "make build", and "make test" is what runs this.
PATH=$system_path
ln -s "$REPOSITORY"/{Makefile,make,examples} .
mkdir bin && ln -s "$BUILT"/{qmgrd,runmqsc} bin/
make() { [ "$1" = test ] || MAKEFLAGS= command make -o build "$@"; }
#> qmgrd links
prints MQRC_NOT_AUTHORIZED mqrc 2035
