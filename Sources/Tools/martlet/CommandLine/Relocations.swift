// On these the loader has turned the addresses in the dynamic section into real ones.
#if canImport(Glibc) && (arch(x86_64) || arch(arm64))
    @preconcurrency import Glibc

    /// Takes the program's table of relocations out of the resident set: 4 MB that the loader has
    /// read, and nobody reads again (ADR 24). Where the system refuses, they stay.
    func unmapRelocations() {
        guard let start = dynamicEntry(DT_RELA), let size = dynamicEntry(DT_RELASZ) else { return }
        let page = UInt(getpagesize())
        let (first, end) = ((start + page - 1) / page * page, (start + size) / page * page)
        guard first < end else { return }
        madvise(UnsafeMutableRawPointer(bitPattern: first), Int(end - first), MADV_DONTNEED)
    }

    private func dynamicEntry(_ tag: Int32) -> UInt? {
        guard var entry = _r_debug.r_map?.pointee.l_ld else { return nil }
        while entry.pointee.d_tag != DT_NULL {
            if entry.pointee.d_tag == tag { return UInt(entry.pointee.d_un.d_val) }
            entry += 1
        }
        return nil
    }
#else
    /// Nothing to do here.
    func unmapRelocations() {}
#endif
