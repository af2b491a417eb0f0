import { join } from 'node:path';
import type protobuf from 'protobufjs';
import { API, type Checker, SymbolFlags, type Type, TypeFlags } from 'typescript/sync';
import { packageRoot } from '../../../src/model/package-root.js';
import { commentOf } from './message-schemas.js';
import { choice, type Fields, flag, list, object, reference, type Schema, text } from './schema.js';

// The usual generators need the compiler API of TypeScript 5, which TypeScript 7 does not have.

/** The schemas of `BodyTypes` and of the interfaces that they use, by name. Runs the compiler in a child process. */
export function typeSchemas(messages: protobuf.Root): Fields {
  const directory = join(packageRoot(), 'test/helpers/api-description');
  const compiler = new API({ cwd: directory });
  try {
    const { checker, program } = compiler
      .createSnapshot({ openProjects: [join(directory, 'tsconfig.json')] })
      .getProjects()[0]!;
    const module = checker.getSymbolAtLocation(program.getSourceFile(join(directory, 'body-types.ts'))!)!;
    const bodies = checker.getDeclaredTypeOfSymbol(checker.getMemberInModuleExports(module, 'BodyTypes')!);
    return new TypeConverter(checker, messages).convertMembers(bodies);
  } finally {
    compiler.close();
  }
}

class TypeConverter {
  readonly #names = new Map<Type, string>();

  constructor(
    private readonly checker: Checker,
    private readonly messages: protobuf.Root,
  ) {}

  convertMembers(bodies: Type): Fields {
    for (const body of this.checker.getPropertiesOfType(bodies))
      this.#names.set(this.checker.getTypeOfSymbol(body)!, body.name);
    const schemas: Fields = {};
    // The map grows during the loop.
    for (const [type, name] of this.#names) {
      if (name in schemas) throw new Error(`two types are named ${name}: give one another name in BodyTypes`);
      schemas[name] = this.#convertObject(type);
    }
    return schemas;
  }

  #convert(type: Type): Schema {
    if (type.flags & TypeFlags.String) return text();
    if (type.flags & TypeFlags.NumberLike) return { type: 'number' };
    if (type.flags & TypeFlags.BooleanLike) return flag();
    if (type.flags & TypeFlags.Null) return { type: 'null' };
    if (type.isStringLiteralType()) return choice([type.value]);
    if (type.isUnionType()) return this.#convertUnion(type.getTypes());
    if (type.isTypeReference() && this.checker.isArrayType(type))
      return list(this.#convert(this.checker.getTypeArguments(type)[0]!));
    if (!(type.flags & (TypeFlags.Object | TypeFlags.Intersection)))
      throw new Error(`the type ${this.checker.typeToString(type)} has no JSON schema`);
    if (type.isClassOrInterface() && !this.#names.has(type)) this.#names.set(type, type.getSymbol()!.name);
    const name = this.#names.get(type);
    return name === undefined ? this.#convertObject(type) : reference(name);
  }

  #convertUnion(members: readonly Type[]): Schema {
    const schemas = members.filter((member) => !isUndefined(member)).map((member) => this.#convert(member));
    if (schemas.every((schema) => schema.enum)) return choice(schemas.map((schema) => String(schema.enum)).sort());
    const anyOf = [...new Map(schemas.map((schema) => [JSON.stringify(schema), schema])).values()];
    return anyOf.length === 1 ? anyOf[0]! : { anyOf };
  }

  #convertObject(type: Type): Schema {
    const [index] = this.checker.getIndexInfosOfType(type);
    if (index) return { type: 'object', additionalProperties: this.#convert(index.valueType) };
    const [required, optional]: [Fields, Fields] = [{}, {}];
    for (const property of this.checker.getPropertiesOfType(type)) {
      const value = this.checker.getTypeOfSymbol(property)!;
      const message = /\/generated\/shoal\/(\w+)\.ts$/.exec(property.declarations[0]?.path ?? '')?.[1];
      const description = message
        ? commentOf(this.messages.lookupType(`shoal.${message}`).fields[property.name])
        : property.getDocumentationComment(this.checker).replace(/\s+/g, ' ') || undefined;
      const isOptional =
        property.flags & SymbolFlags.Optional || (value.isUnionType() && value.getTypes().some(isUndefined));
      (isOptional ? optional : required)[property.name] = { ...this.#convert(value), description };
    }
    return object(required, optional);
  }
}

const isUndefined = (type: Type) => (type.flags & TypeFlags.Undefined) !== 0;
