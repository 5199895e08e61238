/* Prints the addresses of a name, as the resolver of the C library finds them. */
#include <netdb.h>
#include <stdio.h>

int main(int count, char **arguments) {
    struct addrinfo wanted = {.ai_socktype = SOCK_STREAM}, *found;
    if (count != 2 || getaddrinfo(arguments[1], NULL, &wanted, &found) != 0) {
        puts("not found");
        return 0;
    }
    for (; found != NULL; found = found->ai_next) {
        char text[64];
        getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST);
        puts(text);
    }
    return 0;
}
