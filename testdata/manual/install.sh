# The test's programs stand in for those that "make build" compiles.
PATH=$system_path
make() { mkdir bin && ln -s "$BUILT"/{qmgrd,runmqsc} bin/ && MAKEFLAGS= command make -f "$REPOSITORY/Makefile" BUILD=: "$@"; }
#> make build
prints MQRC_NOT_AUTHORIZED mqrc 2035
