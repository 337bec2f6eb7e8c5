using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Creates the ACLs and topics of an import. Repeating it changes nothing.</summary>
internal static class ImportSetup
{
    /// <summary>Adds the registry's topic to the chosen ones, because records name their schemas by id.</summary>
    public static async Task<TopicChoice> ChooseWithSchemasAsync(
        ImportClusters clusters, IReadOnlyCollection<string> names, CopyOptions options, Action<string> note)
    {
        await SourceVersions.RequireAsync(clusters.Source);
        KafkaError error = (KafkaError)(await clusters.Source.MetadataAsync([TopicNames.Schemas])).Topics[0].ErrorCode;

        // Kafka also refuses a topic that does not exist, so the refusal cannot stop the import.
        if (error == KafkaError.TopicAuthorizationFailed)
            note($"schemas: if the source has any, their copy needs Read and DescribeConfigs on the topic {TopicNames.Schemas} there");
        bool addsSchemas = names.Count > 0 && error is not (KafkaError.UnknownTopicOrPartition or KafkaError.TopicAuthorizationFailed);
        if (!addsSchemas || names.Contains(TopicNames.Schemas)) return await clusters.ChooseAsync(names);
        TopicChoice choice = await clusters.ChooseAsync([TopicNames.Schemas, .. names]);

        // The user has given up the ACLs of the named topics only.
        ImportTopic schemas = choice.Topics.First(topic => topic.Name == TopicNames.Schemas);
        if (options.CopiesAcls || schemas.Copy is not null || !await AclImport.MayOpenAsync(clusters, schemas.Name)) return choice;
        note($"schemas: not copied, because the source may protect them, and no ACL does so here. Import {schemas.Name} by name");
        return choice with { Topics = [.. choice.Topics.Where(topic => topic.Name != schemas.Name)] };
    }

    /// <summary>Names the ordinary topics that an import of all topics leaves out.</summary>
    public static void NoteLeftOut(IReadOnlyList<string> topics, Action<string> note)
    {
        if (topics.Count > 0) note($"{string.Join(", ", topics)}: a topic that begins with __ is copied only if you name it");
    }

    /// <summary>Returns the topics to copy. The observer hears of all others.</summary>
    public static async Task<IReadOnlyList<string>> RunAsync(
        ImportClusters clusters, IReadOnlyCollection<string> names, CopyOptions options, IImportObserver observer)
    {
        Action<string> note = observer.Note;
        (IReadOnlyList<ImportTopic> chosen, IReadOnlyList<string> leftOut) = await ChooseWithSchemasAsync(clusters, names, options, note);
        NoteLeftOut(leftOut, note);
        foreach (ImportTopic refused in chosen.Where(one => one.Refusal is not null)) observer.Stopped(refused.Name, refused.Refusal!);
        ImportTopic[] topics = [.. chosen.Where(one => one.Refusal is null)];
        foreach (ImportStatus one in await ImportSurvey.ReadAsync(clusters, topics.Where(one => one.IsOrdinary).Select(one => one.Name)))
            observer.FoundOrdinary(one);

        // ACLs come only with new topics, so that a restart does not bring back those that were deleted here.
        HashSet<string> missing = [.. topics.Where(topic => topic.Copy is null).Select(topic => topic.Name)];
        AclImport acls = missing.Count > 0 && options.CopiesAcls ? await AclImport.PlanAsync(clusters, missing) : AclImport.None;
        IReadOnlyList<NewCopy> allowed =
            await NewCopy.PlanAsync(clusters, [.. topics.ExceptBy(acls.Refused.Keys, topic => topic.Name)], options);
        if (allowed.Count > 0 && acls.Missing.Count > 0)
        {
            await AclChanges.CreateAsync(clusters.Target, acls.Missing);
            note($"copied {Words.Count(acls.Missing.Count, "ACL")}");
        }

        foreach (string text in acls.Notes) note(text);
        foreach ((string topic, string reason) in acls.Refused) observer.Stopped(topic, reason);
        List<string> copied = [.. topics.Where(topic => topic.IsImporting).Select(topic => topic.Name)];
        foreach (NewCopy copy in allowed.OrderBy(copy => copy.Topic.Name != TopicNames.Schemas))
        {
            string name = copy.Topic.Name;
            try
            {
                IReadOnlyList<string> notes = await copy.CreateAsync(clusters.Target, isDry: false);
                note($"importing {name} with {Words.Count(copy.Topic.Original!.Partitions, "partition")}");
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
