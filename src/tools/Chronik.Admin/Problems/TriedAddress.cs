namespace Chronik.Admin;

/// <summary>A node's advertised address, as <c>cluster status</c> has tried it from its machine.</summary>
/// <param name="Failure">Null if it takes connections.</param>
internal sealed record TriedAddress(int Node, string Address, string? Failure);
