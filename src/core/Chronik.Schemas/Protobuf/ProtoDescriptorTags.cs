namespace Chronik.Schemas;

/// <summary>The field numbers of google/protobuf/descriptor.proto.</summary>
internal static class ProtoDescriptorTags
{
    /// <summary>The fields of FileDescriptorProto.</summary>
    public static class FileTag
    {
        public const int Name = 1;
        public const int Package = 2;
        public const int Dependency = 3;
        public const int MessageType = 4;
        public const int EnumType = 5;
        public const int Service = 6;
        public const int Extension = 7;
        public const int Options = 8;
        public const int PublicDependency = 10;
        public const int WeakDependency = 11;
        public const int Syntax = 12;
    }

    /// <summary>The fields of every declaration.</summary>
    public static class DeclarationTag
    {
        public const int Name = 1;
    }

    /// <summary>The fields of DescriptorProto.</summary>
    public static class MessageTag
    {
        public const int Field = 2;
        public const int NestedType = 3;
        public const int EnumType = 4;
        public const int ExtensionRange = 5;
        public const int Extension = 6;
        public const int Options = 7;
        public const int OneofDecl = 8;
        public const int ReservedRange = 9;
        public const int ReservedName = 10;
    }

    /// <summary>The fields of MessageOptions.</summary>
    public static class MessageOptionsTag
    {
        public const int MapEntry = 7;
    }

    /// <summary>The fields of OneofDescriptorProto.</summary>
    public static class OneofTag
    {
        public const int Options = 2;
    }

    /// <summary>The fields of ExtensionRange, ReservedRange and EnumReservedRange.</summary>
    public static class RangeTag
    {
        public const int Start = 1;
        public const int End = 2;
        public const int Options = 3;
    }

    /// <summary>The fields of FieldDescriptorProto.</summary>
    public static class FieldTag
    {
        public const int Extendee = 2;
        public const int Number = 3;
        public const int Label = 4;
        public const int Type = 5;
        public const int TypeName = 6;
        public const int DefaultValue = 7;
        public const int Options = 8;
        public const int OneofIndex = 9;
        public const int JsonName = 10;
        public const int Proto3Optional = 17;
    }

    /// <summary>The fields of EnumDescriptorProto.</summary>
    public static class EnumTag
    {
        public const int Value = 2;
        public const int Options = 3;
        public const int ReservedRange = 4;
        public const int ReservedName = 5;
    }

    /// <summary>The fields of EnumValueDescriptorProto.</summary>
    public static class EnumValueTag
    {
        public const int Number = 2;
        public const int Options = 3;
    }

    /// <summary>The fields of ServiceDescriptorProto.</summary>
    public static class ServiceTag
    {
        public const int Method = 2;
        public const int Options = 3;
    }

    /// <summary>The fields of MethodDescriptorProto.</summary>
    public static class MethodTag
    {
        public const int InputType = 2;
        public const int OutputType = 3;
        public const int Options = 4;
        public const int ClientStreaming = 5;
        public const int ServerStreaming = 6;
    }
}
