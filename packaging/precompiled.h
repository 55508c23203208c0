// What nearly every file of BoringSSL includes of the C++ library; the Makefile precompiles it.
#include <algorithm>
#include <array>
#include <atomic>
#include <bitset>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
