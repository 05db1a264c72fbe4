AWSTemplateFormatVersion: 2010-09-09
Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
  Units: {Type: Number, Default: 5}
  Keys: {Type: CommaDelimitedList, Default: 'pk, sk'}
  Secret: {Type: String}
Mappings:
  Sizes:
    dev: {Write: 2}
    prod: {Write: 200}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
  IsSmall: !And [!Not [!Condition IsProd], !Or [!Equals [1, 1], !Condition IsProd]]
Resources:
  Handler:
    Type: AWS::Serverless::Function
    Properties:
      Role: !GetAtt Role.Arn
      Key: !Ref Secret
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub ['${AWS::StackName}-${Stage}-${What}', {What: orders}]
      AttributeDefinitions:
        - {AttributeName: !Select [0, !Ref Keys], AttributeType: S}
        - {AttributeName: !Select [1, !Ref Keys], AttributeType: N}
        - {AttributeName: 007, AttributeType: B}
      KeySchema:
        - {AttributeName: pk, KeyType: HASH}
        - {AttributeName: sk, KeyType: RANGE}
      ProvisionedThroughput: &units
        ReadCapacityUnits: !Ref Units
        WriteCapacityUnits: !FindInMap [Sizes, !Ref Stage, Write]
      GlobalSecondaryIndexes:
        - IndexName: !Join ['-', !Split [' ', by agent]]
          KeySchema: [{AttributeName: 007, KeyType: HASH}]
          Projection: {ProjectionType: KEYS_ONLY}
          ProvisionedThroughput:
            <<: *units
        - !If [IsSmall, !Ref AWS::NoValue, {IndexName: large}]
      DeletionProtectionEnabled: !If [IsProd, true, false]
      SSESpecification: {SSEEnabled: true, KMSMasterKeyId: !GetAtt Key.Arn}
      StreamSpecification: {StreamViewType: NEW_IMAGE}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
  Archive:
    Type: AWS::Serverless::SimpleTable
    Condition: IsProd
  Sessions:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: token, Type: Number}
      Tags: {team: web}
  Users:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      TableName:
        Fn::Sub: users-${Stage}
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      Replicas: [{Region: !Ref AWS::Region}]
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
