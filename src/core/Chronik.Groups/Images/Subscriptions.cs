namespace Chronik.Groups;

/// <summary>The topics that a group's members subscribe to by name.</summary>
/// <param name="Lists">The members' lists. Most members have the same one, so their joins and leaves change a single count.</param>
/// <param name="Names">Counts each name once for each distinct list.</param>
internal sealed record Subscriptions(Tally<NameList> Lists, Tally<string> Names)
{
    public static readonly Subscriptions None = new(Tally<NameList>.Empty, Tally<string>.Empty);

    /// <param name="old">A member's previous list; empty for a new member.</param>
    /// <param name="next">Its next list; empty if it is removed.</param>
    /// <param name="haveNamesChanged">True if a name has come or gone.</param>
    public Subscriptions Replace(NameList old, NameList next, out bool haveNamesChanged)
    {
        haveNamesChanged = false;
        if (old.Equals(next)) return this;
        Tally<NameList> lists = Lists.Replace(old.Count == 0 ? [] : [old], next.Count == 0 ? [] : [next]);
        NameList gone = lists.Contains(old) ? NameList.Empty : old;
        NameList added = Lists.Contains(next) ? NameList.Empty : next;
        return new Subscriptions(lists, Names.Replace(gone, added, out haveNamesChanged));
    }
}
