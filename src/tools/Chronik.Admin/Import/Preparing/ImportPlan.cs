using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <param name="Bytes">The size of one replica of each partition on the source's disks; null if the source does not tell.</param>
/// <param name="State">As <see cref="ImportStatus.State"/>.</param>
internal sealed record PlannedTopic(string Topic, int Partitions, int Replicas, long? Bytes, string State);

/// <summary>The topics, groups, schemas and ACLs that an import would copy. Making the plan changes nothing.</summary>
/// <param name="Acls">The source's rules that this cluster lacks.</param>
/// <param name="Notes">All that cannot come along, or differs here.</param>
internal sealed record ImportPlan(
    IReadOnlyList<PlannedTopic> Topics, IReadOnlyList<SourceGroup> Groups, IReadOnlyList<PlannedSubject> Schemas,
    IReadOnlyList<string> Acls, IReadOnlyList<string> Notes);

/// <summary>Makes an <see cref="ImportPlan"/>. A part that a cluster refuses to tell becomes a note.</summary>
internal sealed class ImportPlanner(ImportClusters clusters, CopyOptions options)
{
    private const int NamesInNote = 20;
    private const long LongCopyBytes = 1 << 30;

    private readonly List<string> _notes = [];

    public async Task<ImportPlan> PlanAsync(IReadOnlyCollection<string> names)
    {
        (IReadOnlyList<ImportTopic> chosen, IReadOnlyList<string> leftOut) =
            await ImportSetup.ChooseWithSchemasAsync(clusters, names, options, _notes.Add);
        bool hasNoteOnSchemas = _notes.Count > 0 || chosen.Any(one => one is { Name: TopicNames.Schemas, Refusal: not null });
        ImportSetup.NoteLeftOut(leftOut, _notes.Add);
        _notes.AddRange(await TryAsync("the source", () => SourceVersions.NotesAsync(clusters.Source)));
        foreach (IGrouping<string?, string> alike in chosen.GroupBy(one => one.Refusal, one => one.Name).Where(one => one.Key is not null))
            Note(alike, $"not copied: {alike.Key}");
        ImportTopic[] topics = [.. chosen.Where(one => one.Refusal is null)];
        IReadOnlyList<PlannedTopic> planned = await PlanTopicsAsync(topics);
        IReadOnlyList<SourceGroup> groups =
            await TryAsync("groups", () => SourceGroup.ListAsync(clusters, topics.Select(one => one.Name), _notes.Add));
        Note(groups.Where(one => one.IsShared).Select(one => one.Group), "a share group brings its settings, but only its start offsets");

        bool hasSchemas = topics.Any(topic => topic.Name == TopicNames.Schemas);
        if (!hasSchemas && !hasNoteOnSchemas) _notes.Add($"schemas: the source shows no topic {TopicNames.Schemas}, so none are copied");
        IReadOnlyList<PlannedSubject> schemas =
            hasSchemas ? await TryAsync("schemas", () => SchemaSurvey.RunAsync(clusters.Source, _notes.Add)) : [];
        IReadOnlyList<AclRule> acls =
            options.CopiesAcls ? await TryAsync("`import run` would create no topic, because of ACLs", () => PlanAclsAsync(topics)) : [];
        if (acls.Count > 0) _notes.Add($"ACLs: set {AclSettings.SuperUsersKey} and {AclSettings.UnprotectedKey} here as at the source");
        await NoteUsersAndQuotasAsync();
        await new RecordSurvey(clusters, Note).RunAsync(topics); // Last, because it may use up a quota.
        return new ImportPlan(planned, groups, schemas, [.. acls.Select(rule => rule.ToString())], _notes);
    }

    private async Task<IReadOnlyList<PlannedTopic>> PlanTopicsAsync(IReadOnlyList<ImportTopic> topics)
    {
        IReadOnlyList<ImportStatus> states = await ImportSurvey.ReadAsync(clusters, topics.Select(topic => topic.Name));
        List<(string Topic, string Text)> notes =
            [.. states.Where(one => one.Problem is not null).Select(one => (one.Topic.Name, one.Problem!))];
        foreach (NewCopy copy in await NewCopy.PlanAsync(clusters, topics, options))
        {
            IReadOnlyList<string> texts = await TryAsync("cannot be created", () => copy.CreateAsync(clusters.Target, isDry: true));
            notes.AddRange(texts.Select(text => (copy.Topic.Name, text)));
        }

        foreach (IGrouping<string, string> alike in notes.GroupBy(one => one.Text, one => one.Topic)) Note(alike, alike.Key);
        Dictionary<string, long> sizes = (await TryAsync("sizes", () => SizesAsync(topics))).ToDictionary();
        if (sizes.Count == 0 || sizes.Values.Sum() > LongCopyBytes)
        {
            IEnumerable<string> expiring = topics.Where(one => one.Copy is null && one.Original!.HasRetention).Select(one => one.Name);
            Note(expiring, "the source's retention may delete records before a long copy has them. Raise it first");
        }

        return
        [
            .. topics.Zip(states, (topic, status) =>
                new PlannedTopic(topic.Name, topic.Original!.Partitions, topic.Original.Replicas, sizes.Find(topic.Name), status.State)),
        ];
    }

    private async Task<IReadOnlyList<AclRule>> PlanAclsAsync(IEnumerable<ImportTopic> topics)
    {
        AclImport acls = await AclImport.PlanAsync(clusters, [.. topics.Where(one => one.Copy is null).Select(one => one.Name)]);
        foreach (IGrouping<string, string> alike in acls.Refused.GroupBy(one => one.Value, one => one.Key)) Note(alike, alike.Key);
        _notes.AddRange(acls.Notes);
        return acls.Missing;
    }

    private async Task<IReadOnlyList<KeyValuePair<string, long>>> SizesAsync(IReadOnlyList<ImportTopic> topics)
    {
        IEnumerable<IGrouping<int, TopicPartition>> byLeader =
            from topic in topics
            from index in Enumerable.Range(0, topic.Original!.Partitions)
            group new TopicPartition(topic.Name, index) by topic.Original!.LeaderOf(index).Broker;
        List<KeyValuePair<TopicPartition, long>> sizes = [];
        foreach (IGrouping<int, TopicPartition> led in byLeader)
            sizes.AddRange(await PartitionSizes.ReadAsync(await clusters.Source.BrokerAsync(led.Key), led));
        return [.. sizes.AggregateBy(one => one.Key.Topic, 0L, (sum, one) => sum + one.Value)];
    }

    private async Task NoteUsersAndQuotasAsync()
    {
        IReadOnlyList<ScramAccount> users = await TryAsync("the source", () => UserChanges.ListAsync(clusters.Source));
        IReadOnlyList<ScramAccount> usersHere = await TryAsync("this cluster", () => UserChanges.ListAsync(clusters.Target));
        foreach (string user in users.Select(one => one.Name).Except(usersHere.Select(one => one.Name)))
            _notes.Add($"Kafka reveals no passwords: {ShellCommand.LineWithName(["user", "create"], user)}");

        IReadOnlyList<QuotaLimit> quotas = await TryAsync("the source", () => QuotaChanges.ListAsync(clusters.Source));
        int missing = quotas.Except(await TryAsync("this cluster", () => QuotaChanges.ListAsync(clusters.Target))).Count();
        if (missing > 0) _notes.Add($"quotas are not copied, and this cluster lacks {missing}: `chronik quota list` shows the source's");
    }

    private void Note(IEnumerable<string> names, string text)
    {
        if (Words.FirstFew(names, NamesInNote) is { Length: > 0 } named) _notes.Add($"{named}: {text}");
    }

    private async Task<IReadOnlyList<T>> TryAsync<T>(string part, Func<Task<IReadOnlyList<T>>> read)
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (e is ClientException { IsMisuse: false } or ConnectionLostException)
        {
            if (e is ConnectionLostException lost) clusters.Source.DropConnection(lost);
            _notes.Add($"{part}: {e.Message}");
            return [];
        }
    }
}
