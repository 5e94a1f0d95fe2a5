// The system's libmariadb, which speaks to MySQL too, as a Swift module. Only conclave-database links it.
#if __has_include(<mariadb/mysql.h>)
#include <mariadb/errmsg.h>
#include <mariadb/mysql.h>
#include <mariadb/mysqld_error.h>
#elif __has_include(<mysql/mysql.h>)
#include <mysql/errmsg.h>
#include <mysql/mysql.h>
#include <mysql/mysqld_error.h>
#else
#error "mysql.h is missing: install the package libmariadb-dev"
#endif
