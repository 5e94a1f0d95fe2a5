// The system's libyaml as a Swift module.
#if !__has_include(<yaml.h>)
#error "yaml.h is missing: install the package libyaml-dev"
#endif
#include <yaml.h>
