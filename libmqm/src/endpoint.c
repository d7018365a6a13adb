/* Tells the library's sockets from descriptors that now belong to the program. */
#include "library.h"

#include <sys/stat.h>
#include <unistd.h>

struct endpoint adopt_socket(int fd) {
    struct stat status;
    if (fd < 0 || fstat(fd, &status) < 0)
        return (struct endpoint){.fd = -1};
    return (struct endpoint){fd, status.st_dev, status.st_ino};
}

bool is_ours(const struct endpoint *endpoint) {
    struct endpoint now = adopt_socket(endpoint->fd);
    return now.fd >= 0 && now.device == endpoint->device && now.inode == endpoint->inode;
}

void close_socket(struct endpoint *endpoint) {
    if (is_ours(endpoint))
        close(endpoint->fd);
    endpoint->fd = -1;
}
