#include <math.h>

// Swift's Glibc module refers to `hypotf`, whose newest version needs glibc 2.35. With this definition, an executable
// built on Debian 12 also starts on RHEL 9, which has 2.34. Squares of floats cannot overflow a double.
__attribute__((visibility("hidden"))) float hypotf(float x, float y) {
    return isinf(x) || isinf(y) ? INFINITY : (float)sqrt((double)x * x + (double)y * y);
}
