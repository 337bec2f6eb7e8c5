using Chronik.Model;

namespace Chronik.Groups;

/// <summary>A member, as an assignor sees it.</summary>
/// <param name="Id">Assignors get the members in the order of their ids, so that the same group always gets the same assignment.</param>
/// <param name="InstanceId">Of a static member.</param>
/// <param name="Topics">The subscribed topics that exist, sorted by name. Members with the same topics may share a list.</param>
/// <param name="Target">The member's previous target assignment.</param>
internal sealed record Subscriber(string Id, string? InstanceId, IReadOnlyList<CataloguedTopic> Topics, PartitionSet Target);
