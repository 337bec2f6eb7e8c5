using System.Reflection;
using Akka.Configuration;
using Chronik.Broker;
using Chronik.Persistence;
using Chronik.Server.Configuration.Hocon;

namespace Chronik.Server.Tests;

/// <summary>An editor or an archive may give the embedded files the line ends of Windows.</summary>
public sealed class LineEndTests
{
    [Theory]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public void The_defaults_are_the_same_with_other_line_ends(string end)
    {
        string text = Resource(typeof(ChronikHost).Assembly, "reference.conf");
        Assert.Equal(Read(text.ReplaceLineEndings("\n")), Read(text.ReplaceLineEndings(end)));

        static string Read(string text) => HoconWriter.Write(HoconParser.Parse(new HoconSource(text)));
    }

    [Fact]
    public void An_error_names_its_line_with_the_line_ends_of_Windows()
    {
        FormatException error = Assert.Throws<FormatException>(() => HoconParser.Parse(new HoconSource("a = 1\r\n\r\n}")));
        Assert.StartsWith("line 3, column 1:", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(typeof(ChronikHost), "akka.conf")]
    [InlineData(typeof(ChronikNode), "Chronik.Broker.reference.conf")]
    [InlineData(typeof(ChronikPersistence), "Chronik.Persistence.reference.conf")]
    public void The_files_that_Akka_parses_are_the_same_with_the_line_ends_of_Windows(Type owner, string name)
    {
        string text = Resource(owner.Assembly, name);
        Assert.Equal(Read(text.ReplaceLineEndings("\n")), Read(text.ReplaceLineEndings("\r\n")));

        static string Read(string text) => ConfigurationFactory.ParseString(text).ToString();
    }

    private static string Resource(Assembly assembly, string name)
    {
        using StreamReader reader = new(assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
