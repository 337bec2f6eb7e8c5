using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Decides which groups get the record of a dead letter again, and finds the cases in which the user must decide that.</summary>
/// <remarks>
/// A <see cref="ResentHeader"/> names the groups that have failed, and Chronik's readers in other groups skip the record. Other clients do
/// not know the header. So if the user has made no choice, a record is sent only if no other group would get it.
/// </remarks>
/// <param name="onProgress">Runs between the steps of a long search for groups.</param>
internal sealed class ResendAudience(KafkaCluster cluster, ResendOptions options, Func<Task> onProgress)
{
    private const int NamesMax = 10;

    // Why the user must choose: sentences, and the beginnings of sentences with the groups that follow them.
    private readonly SortedSet<string> _reasons = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SortedSet<string>> _groupLists = new(StringComparer.Ordinal);
    private readonly HashSet<(string Topic, string Groups, string? WhyForAll)> _checked = [];
    private TopicReaders? _readers;
    private bool _needsAllGroups;

    public string Consequences => options switch
    {
        { AllGroups: true } => "Every group reads such a record again. So it is sent once, however many letters are about it.",
        { OnlyFailedGroup: true } => "Chronik's readers in other groups skip such a record. Other clients read it again.",
        _ => "Only the groups that have failed with such a record read it again.",
    };

    /// <summary>With --only-failed-group, sets the <c>Refusal</c> of each parcel whose record can go only to all groups.</summary>
    public void RefuseThoseForAll(OriginSettings origin, IEnumerable<Parcel> parcels)
    {
        if (!options.OnlyFailedGroup) return;
        foreach (Parcel parcel in parcels)
        {
            string? why = string.IsNullOrEmpty(parcel.Letter.Group) ? "its headers name no group." : origin.WhyForAll;
            if (why is not null) parcel.Refusal ??= $"{why} It needs `--all-groups`.";
        }
    }

    /// <summary>The groups for the record's header; none if it gets no header. Call <see cref="RequireChoice"/> before writing.</summary>
    /// <param name="same">The letters about one record.</param>
    public async Task<string[]> ChooseGroupsAsync(OriginSettings origin, IReadOnlyList<DeadLetter> same)
    {
        if (options.AllGroups) return [];
        string[] failed = [.. same.Select(letter => letter.Group ?? "").Where(group => group.Length > 0).Distinct()];
        if (options.OnlyFailedGroup) return failed;

        bool lacksGroup = same.Any(letter => string.IsNullOrEmpty(letter.Group));
        string? whyForAll = origin.WhyForAll ?? (lacksGroup ? $"A letter about {origin.Topic} names no group." : null);
        bool getsHeader = whyForAll is null && origin.IsKnown;
        _readers ??= await TopicReaders.FindAsync(cluster, onProgress);
        if (_checked.Add((origin.Topic, string.Join('\0', failed), whyForAll)) && NoteOthers(_readers, origin, failed, getsHeader))
        {
            _needsAllGroups |= whyForAll is not null;
            if (!getsHeader) _reasons.Add(whyForAll ?? $"You lack DescribeConfigs to see whether {origin.Topic} is compacted.");
        }

        return getsHeader ? failed : [];
    }

    /// <exception cref="ClientException">Another group may get one of the records so far, and the user has not accepted that.</exception>
    public void RequireChoice()
    {
        if (_reasons.Count == 0 && _groupLists.Count == 0) return;
        string[] sentences =
        [
            "Groups that have not failed may get these records again, so you must choose.",
            .. _reasons,
            .. _groupLists.Select(list => $"{list.Key}: {Words.FirstFew(list.Value, NamesMax)}."),
            "With `--all-groups`, every group gets them.",
            _needsAllGroups
                ? "`--only-failed-group` leaves out the records that cannot be for one group."
                : "With `--only-failed-group`, Chronik's readers in other groups skip them, and only other clients get them again.",
        ];
        throw new ClientException(TerminalText.Escape(string.Join(' ', sentences))) { Error = KafkaError.PolicyViolation };
    }

    /// <summary>Notes the other groups that may get a record. Returns false if there is none.</summary>
    private bool NoteOthers(TopicReaders readers, OriginSettings origin, string[] failed, bool getsHeader)
    {
        if (readers.IsPartial) _reasons.Add("You cannot see all groups: that needs Describe on the cluster, and on each group.");
        bool hasOthers = readers.IsPartial || origin.IsSchedule;
        IReadOnlyDictionary<string, ReaderClients> groups = readers.Of(origin.Topic);
        if (failed.Length == 0 && groups.Count == 1) return hasOthers; // The letter names no group, but only one can have failed.
        foreach ((string group, ReaderClients clients) in groups)
        {
            if (failed.Contains(group) || (getsHeader && clients == ReaderClients.Ours)) continue;
            string beginning = (getsHeader, clients) switch
            {
                (false, _) => $"Groups that read {origin.Topic}",
                (_, ReaderClients.Unknown) => $"Groups whose clients are unknown, because no member reads {origin.Topic} now",
                _ => $"Groups that read {origin.Topic} with another client, or an older one",
            };
            if (!_groupLists.ContainsKey(beginning)) _groupLists[beginning] = new(StringComparer.Ordinal);
            _groupLists[beginning].Add(group);
            hasOthers = true;
        }

        return hasOthers;
    }
}
