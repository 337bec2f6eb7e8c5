namespace Chronik.Metadata;

/// <summary>Whether a node may stop now.</summary>
/// <param name="Ok">True if all partitions and the controller keep working without the node.</param>
/// <param name="Message">The answer in one line.</param>
/// <param name="Obstacles">One for each topic that would stop, by name.</param>
internal sealed record StopAnswer(bool Ok, string Message, IReadOnlyList<StopObstacle> Obstacles);

/// <param name="Partitions">How many of the topic's partitions need the node.</param>
/// <param name="Reason">Why the first of them needs it.</param>
/// <param name="Cure">A command, if waiting does not help; otherwise null.</param>
internal sealed record StopObstacle(string Topic, int Partitions, string Reason, string? Cure = null);
