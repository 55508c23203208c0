extension FixedWidthInteger {
    /// Returns the sum, clamped on overflow. Use it for untrusted numbers from a client, config or
    /// file.
    @inlinable
    public func saturatingSum(_ other: Self) -> Self {
        let (sum, overflow) = addingReportingOverflow(other)
        guard overflow else { return sum }
        return other < 0 ? .min : .max
    }

    /// Returns the difference, clamped on overflow. See `saturatingSum`.
    @inlinable
    public func saturatingDifference(_ other: Self) -> Self {
        let (difference, overflow) = subtractingReportingOverflow(other)
        guard overflow else { return difference }
        return other > 0 ? .min : .max
    }

    /// Returns the product, clamped on overflow. See `saturatingSum`.
    @inlinable
    public func saturatingProduct(_ other: Self) -> Self {
        let (product, overflow) = multipliedReportingOverflow(by: other)
        guard overflow else { return product }
        return (self < 0) != (other < 0) ? .min : .max
    }
}
