namespace Chronik.Model;

/// <summary>The old name of <see cref="PartitionId"/>, for programs that were compiled against it.</summary>
[Obsolete("It is called PartitionId now.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct GroupId(TopicId Topic, int Partition)
{
    public static readonly GroupId Metadata = PartitionId.Metadata;

    public static implicit operator GroupId(PartitionId id) => new(id.Topic, id.Partition);

    public override string ToString() => $"{Topic}-{Partition}";
}
