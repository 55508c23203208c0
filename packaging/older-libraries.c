// The functions for which the packaged binary would need glibc 2.35 and GCC 12's C++ library, by their older
// versions, which do the same: so it runs on Red Hat Enterprise Linux 9 (glibc 2.34, GCC 11), too. Hidden, or
// the libraries' own symbols would lead back here.
#define HIDDEN __attribute__((visibility("hidden")))
#define OLDER(name, symbol, version) __asm__(".symver " name "," symbol "@" version)

// The first version of glibc for each architecture.
#if defined(__x86_64__)
#define FIRST_GLIBC "GLIBC_2.2.5"
#elif defined(__aarch64__)
#define FIRST_GLIBC "GLIBC_2.17"
#else
#error "Packages are built only for x86-64 and arm64."
#endif

OLDER("olderHypot", "hypot", FIRST_GLIBC);
double olderHypot(double, double);
HIDDEN double hypot(double x, double y) { return olderHypot(x, y); }

OLDER("olderHypotf", "hypotf", FIRST_GLIBC);
float olderHypotf(float, float);
HIDDEN float hypotf(float x, float y) { return olderHypotf(x, y); }

// std::condition_variable::wait
#define WAIT _ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE
OLDER("olderWait", "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE", "GLIBCXX_3.4.11");
void olderWait(void *, void *);
HIDDEN void WAIT(void *condition, void *lock) { olderWait(condition, lock); }
