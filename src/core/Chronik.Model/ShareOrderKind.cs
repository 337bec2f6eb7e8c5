namespace Chronik.Model;

/// <summary>The kinds of requests from a share group's coordinator to the leader of a partition.</summary>
internal enum ShareOrderKind
{
    /// <summary>Begin to deliver records. Has no effect if the group reads the partition already.</summary>
    Begin,

    /// <summary>Reset the start offset.</summary>
    Reset,

    /// <summary>Forget the group.</summary>
    Delete,

    /// <summary>Report the group's start offset and lag.</summary>
    Describe,
}
