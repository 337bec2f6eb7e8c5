namespace Chronik.Security;

/// <summary>A block of a PEM file that is not used.</summary>
/// <param name="Problem">Where it is, and why it is not used.</param>
/// <param name="IsDamaged">True if it is damaged or incomplete; false if it is intact, but of a kind that cannot be used.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SkippedBlock(string Problem, bool IsDamaged);
