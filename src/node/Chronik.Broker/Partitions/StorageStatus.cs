namespace Chronik.Broker;

/// <summary>The state of a node's data directory.</summary>
/// <param name="TotalBytes">The size of the disk; -1 when unknown.</param>
/// <param name="FreeBytes">The free space on the disk; -1 when unknown.</param>
/// <param name="Failure">The reason why storage has stopped; null while it works.</param>
internal sealed record StorageStatus(string DataDirectory, long TotalBytes, long FreeBytes, string? Failure);
