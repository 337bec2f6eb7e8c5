namespace Chronik.Model;

/// <summary>The topics of the cluster at one moment. Immutable: a change makes another catalogue.</summary>
internal interface ITopicCatalogue
{
    IEnumerable<string> TopicNames { get; }

    /// <summary>Null when there is no such topic.</summary>
    CataloguedTopic? FindTopic(string name);

    /// <summary>Null when there is no such topic.</summary>
    CataloguedTopic? FindTopic(TopicId id);
}

internal readonly record struct CataloguedTopic(string Name, TopicId Id, int PartitionCount);
