using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Creates the ACLs and topics of an import. Repeating it changes nothing.</summary>
internal static class ImportSetup
{
    /// <summary>Adds the registry's topic to the chosen ones, because records name their schemas by id.</summary>
    public static async Task<IReadOnlyList<ImportTopic>> ChooseWithSchemasAsync(ImportClusters clusters, IReadOnlyCollection<string> names)
    {
        bool addsSchemas = names.Count > 0 && (await clusters.Source.MetadataAsync([TopicNames.Schemas])).Topics[0].ErrorCode == 0;
        return await clusters.ChooseAsync(addsSchemas ? [TopicNames.Schemas, .. names] : names);
    }

    /// <summary>Returns the topics to copy. The observer hears of all others.</summary>
    public static async Task<IReadOnlyList<string>> RunAsync(
        ImportClusters clusters, IReadOnlyCollection<string> names, CopyOptions options, IImportObserver observer, Action<string> note)
    {
        IReadOnlyList<ImportTopic> topics = await ChooseWithSchemasAsync(clusters, names);
        foreach (ImportStatus one in await ImportStatus.ReadAsync(clusters, topics.Where(one => one.IsOrdinary).Select(one => one.Name)))
        {
            if (one.Problem is { } problem) observer.Stopped(one.Topic.Name, $"it exists here, and is not being imported: {problem}");
            else observer.Finished(one.Topic.Name);
        }

        // ACLs come only with new topics, so that a restart does not bring back those that were deleted here.
        IReadOnlyList<NewCopy> missing = await NewCopy.PlanAsync(clusters, topics, options);
        if (missing.Count > 0 && options.CopiesAcls && await AclImport.FindMissingAsync(clusters) is { Count: > 0 } rules)
        {
            await AclChanges.CreateAsync(clusters.Target, rules);
            note($"copied {Words.Count(rules.Count, "ACL")}");
        }

        List<string> copied = [.. topics.Where(topic => topic.IsImporting).Select(topic => topic.Name)];
        foreach (NewCopy copy in missing.OrderBy(copy => copy.Topic.Name != TopicNames.Schemas))
        {
            string name = copy.Topic.Name;
            try
            {
                IReadOnlyList<string> notes = await copy.CreateAsync(clusters.Target, isDry: false);
                note($"created {name} with {Words.Count(copy.Topic.Original!.Partitions, "partition")}");
                foreach (string text in notes) note($"{name}: {text}");
                copied.Add(name);
            }
            catch (ClientException e) when (!e.IsTemporary && !e.IsMisuse)
            {
                observer.Stopped(name, $"it cannot be created: {e.Message}");
            }
        }

        return copied;
    }
}
