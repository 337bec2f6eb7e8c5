namespace Chronik.Cli;

/// <summary>Translates the words that people know from Kafka's scripts and from rpk.</summary>
internal static class Hints
{
    /// <param name="command">With the commands above it, such as "topic produce".</param>
    /// <returns>The end of a message; null if there is no hint.</returns>
    public static string? ForCommand(string command) => Meant(command) is { } meant ? $"; did you mean `chronik {meant}`?" : null;

    /// <param name="command">The command that lacks the option.</param>
    /// <returns>The end of a message; null if there is no hint.</returns>
    public static string? ForOption(string command, string option) => (command, option) switch
    {
        (_, "--bootstrap-server" or "--bootstrap-servers" or "--broker-list") => "; name brokers with -b HOST:PORT",
        (_, "--producer.config" or "--consumer.config") => "; name the file with --command-config",
        (_, "--password") => $"; other users could see it. Use {Passwords.Option} or the prompt; `chronik profile create` stores a login",
        ("consume", "--from-beginning") => "; consume starts at the beginning by itself, and -o names another position",
        ("consume", "--max-messages" or "--num") => "; use -n COUNT",
        ("topic create", "--replication-factor") => "; use --replicas",
        ("topic", "--list" or "--create" or "--describe" or "--delete") => $"; did you mean `chronik topic {option[2..]}`?",
        ("group", "--list" or "--describe" or "--delete") => $"; did you mean `chronik group {option[2..]}`?",
        ("produce" or "consume" or "topic create" or "topic describe" or "topic delete", "--topic" or "-t") =>
            $"; write `chronik {command} TOPIC`",
        ("group describe" or "group delete" or "group reset", "--group") => $"; write `chronik {command} GROUP`",
        ("group reset", "--to-earliest") => "; use --to start",
        ("group reset", "--to-latest") => "; use --to end",
        _ => null,
    };

    private static string? Meant(string command) => command switch
    {
        "topic produce" => "produce TOPIC",
        "topic consume" => "consume TOPIC",
        "topic add-partitions" => "topic partitions TOPIC COUNT",
        "topic alter" or "topic alter-config" => "topic config TOPIC KEY=VALUE",
        "topic purge" or "topic trim-prefix" => "topic empty TOPIC",
        "group seek" or "group reset-offsets" => "group reset GROUP --to POSITION",
        "cluster info" or "cluster health" => "cluster status",
        "acl create" or "acl add" => "acl allow",
        "user update" => "user password NAME",
        "profile print" or "profile current" => "profile show",
        "local start" => "local up",
        "local stop" => "local down",
        _ => null,
    };
}
