# The test's programs stand in for "make build", and "make test" is what runs this.
PATH=$system_path
ln -s "$REPOSITORY"/{Makefile,make,examples} .
ln -s "$BUILT" bin
make() { [ "$1" = test ] || MAKEFLAGS= command make -o build "$@"; }
