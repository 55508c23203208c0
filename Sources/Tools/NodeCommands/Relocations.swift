// Only on these platforms has the loader made the addresses in the ELF dynamic section absolute,
// which `unmapRelocations` relies on.
#if canImport(Glibc) && (arch(x86_64) || arch(arm64))
    @preconcurrency import Glibc

    /// Evicts the program's relocation table from the resident set: 4 MB that only the loader reads
    /// (ADR 24). If the system call fails, the pages stay resident.
    func unmapRelocations() {
        guard let start = dynamicEntry(DT_RELA), let size = dynamicEntry(DT_RELASZ) else { return }
        let page = UInt(getpagesize())
        let first = (start + page - 1) / page * page
        let end = (start + size) / page * page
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
    /// Does nothing on other platforms.
    func unmapRelocations() {}
#endif
