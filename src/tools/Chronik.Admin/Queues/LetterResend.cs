using Chronik.Client;

namespace Chronik.Admin;

/// <param name="Trusted">The origins whose letters need no <see cref="LetterProof"/>.</param>
/// <param name="Overwrites">True to send a record also if its key has a newer value.</param>
/// <param name="DismissesRefused">True to mark the letters that cannot be sent, too.</param>
internal sealed record ResendOptions(IReadOnlyCollection<string> Trusted, bool Overwrites = false, bool DismissesRefused = false)
{
    /// <summary>True if the user accepts that clients which ignore the <see cref="ResentHeader"/> get the records, too.</summary>
    public bool OnlyFailedGroup { get; init; }

    /// <summary>True to send the records without that header, so that every group gets them.</summary>
    public bool AllGroups { get; init; }
}

/// <summary>Writes the records of dead letters to their original partitions again, and then marks the letters as handled.</summary>
/// <remarks>
/// A letter is open until it is marked as handled. The marks of a partition are stored in a text of limited size, so there may be no room
/// for another one. A parcel is a letter together with the record to send for it. A refused letter is reported and stays open. A broker
/// that does not answer ends the run. Callers begin with a dry run, so that no record is sent if any of them needs the user's choice.
/// </remarks>
internal sealed class LetterResend(KafkaCluster cluster, MarkEditor editor, LetterChoice choice, ResendOptions options, bool isDry)
{
    private const int LettersAtOnce = 64; // A crash leaves at most so many records sent without a mark.

    private readonly LetterOriginals _originals = new(cluster, new LetterProof(cluster, choice.Topic, options.Trusted));
    private readonly NewerValues _newerValues = new(cluster, options, editor.RenewAsync);
    private readonly ResendAudience _audience = new(cluster, options, editor.RenewAsync);
    private readonly ParcelWriter _writer = new(cluster);
    private readonly ResendTally _tally = new();
    private readonly Dictionary<string, OriginSettings> _settings = [];
    private long _sentAndMarked;

    private bool MayMark => editor.Denial is null;

    /// <param name="isDry">True to find the records, but write nothing.</param>
    /// <exception cref="ClientException">
    /// Every letter is refused, the user must choose the groups, someone else handles the letters, or a broker fails.
    /// </exception>
    public static async Task<LetterOutcome> RunAsync(KafkaCluster cluster, LetterChoice choice, ResendOptions options, bool isDry)
    {
        if (options is { OnlyFailedGroup: true, AllGroups: true })
            throw new ClientException("choose either `--only-failed-group` or `--all-groups`") { IsMisuse = true };
        await using MarkEditor editor = await MarkEditor.OpenAsync(cluster, choice.Topic, isDry);
        if (options.DismissesRefused) editor.RequirePermission();
        await choice.RequireNamedAsync(cluster, editor.Marks);
        return await new LetterResend(cluster, editor, choice, options, isDry).RunAsync();
    }

    private async Task<LetterOutcome> RunAsync()
    {
        try
        {
            foreach ((int partition, long from, long end) in choice.Range.Parts) await WalkAsync(partition, from, end);
            if (!isDry) await MarkDuplicatesAsync();
        }
        catch (ClientException e) when (!isDry)
        {
            await MarkDuplicatesAsync().Quietly(); // Otherwise the next run would send the written records again.
            string open = _tally.Sent > _sentAndMarked ? $"; the letters of {_tally.Sent - _sentAndMarked} may still be open" : "";
            string uncertain = _writer.RecordsInDoubt > 0 ? $"; {_writer.RecordsInDoubt} more may be written or not" : "";
            string message = $"{e.Message.TrimEnd('.')}. Records written: {_tally.Sent}{open}{uncertain}.";
            throw new ClientException(message) { Error = e.Error, IsTemporary = e.IsTemporary };
        }

        _audience.RequireChoice();
        List<string> warnings = [.. _newerValues.Warnings];
        if (!MayMark) warnings.Add($"The letters stay open, so a second run sends them again. {editor.Denial}");
        return _tally.Finish(_audience.Consequences, warnings, options.DismissesRefused).RequireSome();
    }

    private async Task WalkAsync(int partition, long from, long end)
    {
        MarkWalk walk = new(editor.Marks[partition], from);
        LetterRange range = (choice with { Range = new(choice.Topic, [new(partition, from, end)]) }).ToRead(editor.Marks);
        await foreach (List<Parcel> page in range.ReadAsync(cluster, Parcel.Read))
        {
            foreach (Parcel[] chunk in page.Chunk(LettersAtOnce))
            {
                if (await TryHandleAsync(walk, chunk)) continue;
                _tally.Problems.Add(
                    $"The rest of partition {partition} is not sent: {PartitionMarks.FullMessage} "
                    + "`chronik dead-letter resend` with --dismiss-refused does that as it goes.");
                return;
            }
        }
    }

    /// <summary>
    /// Sends the records of the chosen letters, and marks the letters. Stops and returns false at a letter whose mark would not fit, before
    /// its record is sent.
    /// </summary>
    private async Task<bool> TryHandleAsync(MarkWalk walk, Parcel[] parcels)
    {
        await editor.RenewAsync();
        Parcel[] chosen = [.. parcels.Where(parcel => choice.Includes(parcel.Letter, editor.Marks))];
        if (MayMark && chosen.Length > 0 && !HasRoom())
        {
            // The room for several marks is a worst-case estimate, so smaller portions may still fit.
            int half = parcels.Length / 2;
            return half > 0 && await TryHandleAsync(walk, parcels[..half]) && await TryHandleAsync(walk, parcels[half..]);
        }

        IEnumerable<Parcel> sendable = chosen.Where(parcel => parcel.Refusal is null);
        foreach (IEnumerable<Parcel> ofPartition in sendable.GroupBy(parcel => (parcel.Origin.Topic, parcel.Origin.Partition)))
            await SendAsync([.. ofPartition]);
        Parcel[] refused = [.. chosen.Where(parcel => !parcel.IsWritten && !_tally.HasSent(parcel))];
        foreach (Parcel parcel in refused)
            _tally.AddRefused(parcel.Letter, parcel.Refusal ?? "its record was refused for another letter.");
        if (MayMark)
        {
            HashSet<Parcel> handled = [.. options.DismissesRefused ? chosen : chosen.Except(refused)];
            foreach (Parcel parcel in parcels) walk.Pass(parcel.Letter, handled.Contains(parcel));
            if (handled.Count > 0) await editor.SaveAsync(parcels[0].Letter.Partition);
            _sentAndMarked = _tally.Sent;
        }

        if (_tally.IsFull) await MarkDuplicatesAsync();
        return true;

        bool HasRoom() => parcels is [var only] ? walk.HasRoomFor(only.Letter) : walk.HasRoomFor(chosen.Length);
    }

    /// <summary>Checks and writes the records. The results are left in the parcels, as <c>Refusal</c> or <c>IsWritten</c>.</summary>
    /// <param name="parcels">All from one partition.</param>
    private async Task SendAsync(Parcel[] parcels)
    {
        if (!await _originals.TryFillAsync(parcels))
        {
            // The original records do not fit into memory together.
            foreach (Parcel[] half in parcels.Chunk((parcels.Length + 1) / 2)) await SendAsync(half);
            return;
        }

        Parcel[] due = await ChooseDueAsync(parcels);
        if (!isDry) _audience.RequireChoice(); // A dry run goes on, to name the groups of all topics.
        await editor.RenewAsync();
        try
        {
            if (isDry) Array.ForEach(due, parcel => parcel.IsWritten = true);
            else await _writer.WriteAsync(due);
        }
        finally
        {
            foreach (Parcel parcel in due.Where(parcel => parcel.IsWritten)) _tally.AddSent(parcel);
        }

        foreach (Parcel parcel in parcels) parcel.DropRecord();
    }

    /// <summary>The parcels to write, each addressed to its groups. One stands for all letters about the same record.</summary>
    private async Task<Parcel[]> ChooseDueAsync(Parcel[] parcels)
    {
        if (parcels.All(parcel => parcel.Refusal is not null)) return []; // Their topic may not exist.
        string topic = parcels[0].Origin.Topic;
        if (!_settings.ContainsKey(topic)) _settings[topic] = await OriginSettings.ReadAsync(cluster, topic);
        OriginSettings origin = _settings[topic];
        _audience.RefuseThoseForAll(origin, parcels);
        await _newerValues.CheckAsync(origin, parcels);
        List<Parcel> due = [];
        IEnumerable<Parcel> unsent = parcels.Where(parcel => parcel.Refusal is null && !_tally.HasSent(parcel));
        foreach (IEnumerable<Parcel> same in unsent.GroupBy(parcel => (parcel.Origin, parcel.Fingerprint)))
        {
            Parcel first = same.First();
            first.AddressTo(await _audience.ChooseGroupsAsync(origin, [.. same.Select(parcel => parcel.Letter)]));
            due.Add(first);
        }

        return [.. due];
    }

    /// <summary>Marks the other letters about the sent records, if their groups get these records too.</summary>
    private async Task MarkDuplicatesAsync()
    {
        (_, long unmarked) = MayMark ? await editor.MarkMatchingAsync(range: null, _tally.HasSent) : (0, 0);
        if (unmarked > 0)
            _tally.Problems.Add(
                $"{Words.Count(unmarked, "other letter")} about the sent records cannot be marked: {PartitionMarks.FullMessage}");
        _tally.ForgetRecords();
    }
}
